# Generated from the Helm chart and deploy/helm/manifests/standalone.yaml (docs/reference/kubernetes.md).
# One standalone node, for example at an edge site.
# Its Kafka listener authenticates no client, so it listens only on loopback. The secret key is on the data volume.
# The chart can change both.
# The secret lockstep-tls has the certificate of the REST API (docs/reference/kubernetes.md#without-helm).
# The secret lockstep-rest has a file "users" (docs/reference/security.md): kubectl create secret generic lockstep-rest --from-file=users
apiVersion: v1
kind: ConfigMap
metadata:
  name: lockstep
  labels:
    app: lockstep
    app.kubernetes.io/name: lockstep
    app.kubernetes.io/instance: lockstep
data:
  server.properties: |
    config.providers.env.param.allowlist.pattern=LINK_.*
    config.providers.file.param.allowed.paths=/etc/lockstep-links
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT
    listeners=PLAINTEXT://127.0.0.1:9092
    lockstep.schema.registry.allowed.urls=
    log.dirs=/var/lib/lockstep/data
    node.id=1
    org.apache.kafka.sasl.oauthbearer.allowed.urls=
    rest.listeners=https://0.0.0.0:8090
    rest.metrics.without.login=true
    rest.users=/etc/lockstep-rest/users
    ssl.keystore.certificate.chain=${file:/etc/lockstep-tls/tls.crt}
    ssl.keystore.key=${file:/etc/lockstep-tls/tls.key}
    ssl.truststore.location=/etc/lockstep-tls/ca.crt
---
apiVersion: v1
kind: Service
metadata:
  name: lockstep
  labels:
    app: lockstep
    app.kubernetes.io/name: lockstep
    app.kubernetes.io/instance: lockstep
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app: lockstep
  ports:
    - name: kafka
      port: 9092
      targetPort: kafka
    - name: rest
      port: 8090
      targetPort: rest
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: lockstep
  labels:
    app: lockstep
    app.kubernetes.io/name: lockstep
    app.kubernetes.io/instance: lockstep
spec:
  serviceName: lockstep
  replicas: 1
  selector:
    matchLabels:
      app: lockstep
  template:
    metadata:
      labels:
        app: lockstep
        app.kubernetes.io/instance: lockstep
        app.kubernetes.io/name: lockstep
      annotations:
        checksum/config: 9e783a0702020846571a894deb8790f7e7e5d7fd70bad27847a29631e0b038b6
    spec:
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: lockstep
          image: lockstep:0.7.0
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          args:
            - server
            - --config
            - /etc/lockstep/server.properties
            - --set
            - advertised.listeners=PLAINTEXT://localhost:9092
            - --set
            - rest.advertised.listeners=https://$(POD_NAME).lockstep.$(POD_NAMESPACE).svc.cluster.local:8090
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
          ports:
            - name: kafka
              containerPort: 9092
            - name: rest
              containerPort: 8090
          startupProbe:
            httpGet:
              path: /healthz
              port: rest
              scheme: HTTPS
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 120
          readinessProbe:
            httpGet:
              path: /readyz
              port: rest
              scheme: HTTPS
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            httpGet:
              path: /healthz
              port: rest
              scheme: HTTPS
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
              memory: 1Gi
          volumeMounts:
            - name: data
              mountPath: /var/lib/lockstep
            - name: config
              mountPath: /etc/lockstep
              readOnly: true
            - name: rest-users
              mountPath: /etc/lockstep-rest
              readOnly: true
            - name: tls
              mountPath: /etc/lockstep-tls
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: lockstep
        - name: rest-users
          secret:
            items:
              - key: users
                path: users
            secretName: lockstep-rest
        - name: tls
          secret:
            secretName: lockstep-tls
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 100Gi
