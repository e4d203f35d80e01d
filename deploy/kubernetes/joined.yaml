# Generated from the Helm chart and deploy/helm/manifests/joined.yaml (docs/reference/kubernetes.md).
# Two Lockstep nodes that join an existing Kafka cluster as brokers 1000 and 1001 (docs/reference/joining.md). Needs Kubernetes 1.28.
# If a Kafka broker or controller has had one of these ids, change the 100 in node.id=100$(POD_INDEX) before the first start.
# The secret lockstep-tls has the certificate of the REST API (docs/reference/kubernetes.md#without-helm).
# Replace the cluster's id and the controllers' addresses. The secret lockstep has the files "users" (docs/reference/security.md) and
# "secret.key", the same for all nodes: openssl rand -base64 32 > secret.key
# kubectl create secret generic lockstep --from-file=users --from-file=secret.key
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: lockstep
  labels:
    app: lockstep
    app.kubernetes.io/name: lockstep
    app.kubernetes.io/instance: lockstep
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: lockstep
---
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
    cluster.id=4L6g3nShT-eMCtK--X86sw
    config.providers.env.param.allowlist.pattern=LINK_.*
    config.providers.file.param.allowed.paths=/etc/lockstep-links
    controller.listener.names=CONTROLLER
    controller.quorum.bootstrap.servers=kafka-controller-0.kafka:9093,kafka-controller-1.kafka:9093
    inter.broker.listener.name=PLAINTEXT
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
    listeners=PLAINTEXT://0.0.0.0:9092
    lockstep.log.local.max.bytes=21474836480
    lockstep.schema.registry.allowed.urls=
    lockstep.secret.key.file=/etc/lockstep-secret/secret.key
    log.dirs=/var/lib/lockstep/data
    org.apache.kafka.sasl.oauthbearer.allowed.urls=
    process.roles=broker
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
  replicas: 2
  podManagementPolicy: Parallel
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
        checksum/config: 4571cd1dd4990eb8058a4181f24da042116712f5296ca41e3c28a3aa9133b148
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector:
                matchLabels:
                  app: lockstep
              topologyKey: kubernetes.io/hostname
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
            - node.id=100$(POD_INDEX)
            - --set
            - advertised.listeners=PLAINTEXT://$(POD_NAME).lockstep.$(POD_NAMESPACE).svc.cluster.local:9092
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
            - name: POD_INDEX
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            - name: NODE_EXTRA_CA_CERTS
              value: /etc/lockstep-tls/ca.crt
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
            - name: secret
              mountPath: /etc/lockstep-secret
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
            secretName: lockstep
        - name: secret
          secret:
            items:
              - key: secret.key
                path: secret.key
            secretName: lockstep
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
