# One standalone node, for example at an edge site. Linted, but not run in CI.
# REST passwords are sent unencrypted in this example. For HTTPS, see docs/security.md.
# The secret lockstep-rest has a file "users" (docs/security.md): kubectl create secret generic lockstep-rest --from-file=users
apiVersion: v1
kind: ConfigMap
metadata:
  name: lockstep
data:
  server.properties: |
    node.id=1
    listeners=PLAINTEXT://0.0.0.0:9092
    advertised.listeners=PLAINTEXT://lockstep-0.lockstep:9092
    rest.listeners=http://0.0.0.0:8090
    rest.users=/etc/lockstep-rest/users
    rest.metrics.without.login=true
    log.dirs=/var/lib/lockstep/data
    # What link properties may read and call. List your OAuth token URLs in the last one.
    config.providers.file.param.allowed.paths=/etc/lockstep-links
    config.providers.env.param.allowlist.pattern=LINK_.*
    org.apache.kafka.sasl.oauthbearer.allowed.urls=
---
apiVersion: v1
kind: Service
metadata:
  name: lockstep
  labels: { app: lockstep }
spec:
  clusterIP: None
  # Publish the pod's DNS name during startup, so that clients can reconnect.
  publishNotReadyAddresses: true
  selector: { app: lockstep }
  ports:
    - { name: kafka, port: 9092, targetPort: kafka }
    - { name: rest, port: 8090, targetPort: rest }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: lockstep
spec:
  serviceName: lockstep
  # A standalone node is a cluster of one: a second replica would be a second cluster.
  replicas: 1
  selector:
    matchLabels: { app: lockstep }
  template:
    metadata:
      labels: { app: lockstep }
    spec:
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
      containers:
        - name: lockstep
          image: lockstep:0.1.0
          args: [server, --config, /etc/lockstep/server.properties]
          ports:
            - { name: kafka, containerPort: 9092 }
            - { name: rest, containerPort: 8090 }
          readinessProbe:
            httpGet: { path: /readyz, port: rest }
            periodSeconds: 5
          # Allow time for log recovery after a crash. Killing the node would restart the recovery.
          startupProbe:
            httpGet: { path: /healthz, port: rest }
            periodSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: { path: /healthz, port: rest }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: { cpu: "1", memory: 1Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/lockstep }
            - { name: config, mountPath: /etc/lockstep, readOnly: true }
            - { name: rest-users, mountPath: /etc/lockstep-rest, readOnly: true }
      volumes:
        - name: config
          configMap: { name: lockstep }
        - name: rest-users
          secret: { secretName: lockstep-rest }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 100Gi }
