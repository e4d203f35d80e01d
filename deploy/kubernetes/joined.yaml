# Two Lockstep nodes that join an existing Kafka cluster as brokers 1000 and 1001 (docs/joining.md). Linted, but not run in CI.
# REST passwords are sent unencrypted in this example. For HTTPS, see docs/security.md.
# Replace the cluster's id and the controllers' addresses. The secret lockstep has the files "users" (docs/security.md) and
# "secret.key", the same for all nodes: openssl rand -base64 32 > secret.key
# kubectl create secret generic lockstep --from-file=users --from-file=secret.key
apiVersion: v1
kind: ConfigMap
metadata:
  name: lockstep
data:
  server.properties: |
    process.roles=broker
    cluster.id=4L6g3nShT-eMCtK--X86sw
    controller.quorum.bootstrap.servers=kafka-controller-0.kafka:9093,kafka-controller-1.kafka:9093
    controller.listener.names=CONTROLLER
    listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
    inter.broker.listener.name=PLAINTEXT
    listeners=PLAINTEXT://0.0.0.0:9092
    rest.listeners=http://0.0.0.0:8090
    rest.users=/etc/lockstep-secret/users
    rest.metrics.without.login=true
    lockstep.secret.key.file=/etc/lockstep-secret/secret.key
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
  # Followers must reach a node before it is ready, because it is ready only once it leads again.
  publishNotReadyAddresses: true
  selector: { app: lockstep }
  ports:
    - { name: kafka, port: 9092, targetPort: kafka }
    - { name: rest, port: 8090, targetPort: rest }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: lockstep
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: lockstep }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: lockstep
spec:
  serviceName: lockstep
  replicas: 2
  # Pods start in parallel. Updates still restart one pod at a time and wait until it is ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: lockstep }
  template:
    metadata:
      labels: { app: lockstep }
    spec:
      # A node hands its leaderships over before it stops.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector:
                matchLabels: { app: lockstep }
              topologyKey: kubernetes.io/hostname
      containers:
        - name: lockstep
          image: lockstep:0.1.0
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            # This label requires Kubernetes 1.28 or later.
            - name: POD_INDEX
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" }
          args:
            - server
            - --config
            - /etc/lockstep/server.properties
            - --set
            - node.id=100$(POD_INDEX)
            - --set
            - advertised.listeners=PLAINTEXT://$(POD_NAME).lockstep:9092
            - --set
            - rest.advertised.listeners=http://$(POD_NAME).lockstep:8090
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
            - { name: secret, mountPath: /etc/lockstep-secret, readOnly: true }
      volumes:
        - name: config
          configMap: { name: lockstep }
        - name: secret
          secret: { secretName: lockstep }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 100Gi }
