# Values of the Lockstep chart. Guide: docs/reference/kubernetes.md.

# standalone: one node that is a cluster of its own. joined: nodes that join a KRaft cluster as brokers.
# client: nodes without volumes that write to a Kafka cluster through its client port.
mode: standalone

# Name of the StatefulSet and its Service. Default: the release name, with "-lockstep" unless it contains that word.
fullnameOverride: ""
# Nodes advertise POD.SERVICE.NAMESPACE.svc.DOMAIN.
clusterDomain: cluster.local

image:
  # No registry has the image. Build it from deploy/Containerfile.
  repository: lockstep
  # Default: the chart's appVersion. A repository that ends in @sha256:DIGEST gets no tag.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

standalone:
  # False: a listener without SASL or required client certificates listens only on the pod's loopback address,
  # which `kubectl port-forward` reaches. True opens it to every client that can reach the pod.
  allowAnonymous: false

joined:
  replicas: 2
  # The pod index is appended, so the nodes are brokers 1000, 1001 and so on. Do not change it after the first start.
  # A node refuses the id of a Kafka broker or controller. If your cluster uses these ids, set 200 for 2000 and 2001.
  nodeIdPrefix: 100
  clusterId: ""
  # The disk space for mirror logs on each node. 0 keeps a full copy. The chart lowers this default, 20 GiB,
  # to half of storage.size. It uses any other value as it is, so keep yours within half of the volume.
  localMaxBytes: 21474836480
  # host:port of the KRaft controllers.
  controllers: []
  controllerListener:
    name: CONTROLLER
    protocol: PLAINTEXT
    # For the SASL protocols: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512.
    saslMechanism: PLAIN
  # required, preferred or none: whether the pods must differ in topologyKey.
  antiAffinity: required
  topologyKey: kubernetes.io/hostname
  # Allows one voluntary eviction at a time.
  disruptionBudget: true

client:
  replicas: 2
  # host:port of the destination's brokers.
  bootstrapServers: []
  protocol: PLAINTEXT
  # For the SASL protocols. PLAIN and SCRAM use sasl.existingSecret. Configure the others with destination.* in config.
  saslMechanism: SCRAM-SHA-512
  # A Secret with the destination's CAs in ca.crt. Empty: the public CAs.
  caSecret: ""
  # A Secret with a client certificate in tls.key and tls.crt, for mutual TLS.
  certificateSecret: ""
  # As in joined mode.
  antiAffinity: preferred
  topologyKey: kubernetes.io/hostname
  disruptionBudget: true

# Kafka listeners, which client mode does not have.
# In joined mode, use the brokers' listener names. The first is then the inter-broker listener,
# and the node authenticates to the brokers with its first SASL mechanism.
listeners:
  - name: PLAINTEXT
    port: 9092
    protocol: PLAINTEXT
  # - name: EXTERNAL
  #   port: 9094
  #   protocol: SASL_SSL
  #   saslMechanisms: [SCRAM-SHA-512]
  #   # One Service per pod. {index} is the pod index, and {nodeIP} the address of the pod's Kubernetes node.
  #   external:
  #     type: LoadBalancer
  #     host: lockstep-{index}.example.com
  #     # For the type NodePort, which advertises this port.
  #     # nodePort: 3109{index}
  #     annotations:
  #       external-dns.alpha.kubernetes.io/hostname: lockstep-{index}.example.com
  #     loadBalancerSourceRanges: [192.0.2.0/24]

tls:
  # A Secret with tls.key and tls.crt, for all TLS listeners and a joined node's connections to the cluster.
  # Empty: the chart generates a certificate for the REST API, and for a standalone node's internal listeners.
  existingSecret: ""
  # Entry with a PEM, PKCS12 or JKS key store to use instead, such as tls-combined.pem. Nodes reload it when it changes.
  keyStoreKey: ""
  # Entry with the password of that key store.
  passwordKey: ""
  # Entry with the trusted CAs as PEM. Empty: the public CAs.
  caKey: ca.crt

sasl:
  # A Secret with "username" and "password". A joined node authenticates with them to controllers and brokers.
  # A node in client mode authenticates with them to the destination.
  # A standalone node creates this SCRAM user at its first start. PLAIN listeners accept this user.
  existingSecret: ""

secretKey:
  # A Secret with the key that encrypts link secrets: openssl rand -base64 32
  # Empty: a standalone node creates the key in its data volume.
  existingSecret: lockstep
  key: secret.key

rest:
  port: 8090
  # Serves HTTPS with the certificate of tls.existingSecret, or a generated one. False sends passwords unencrypted.
  tls: true
  # A Secret with the users file. Empty: SCRAM users, which needs authorizer.class.name in config.
  existingSecret: lockstep
  key: users

# Further node properties. They override the chart's. Write passwords as ${env:NAME}, and set NAME in env.
config: {}

# Links and their mirrors, as in a links file. A Job applies them after each install and upgrade.
links: []
linkSecrets:
  # A Secret that the nodes mount at /etc/lockstep-links, for the references in link properties.
  existingSecret: ""
apply:
  # A Secret with LOCKSTEP_USER and LOCKSTEP_PASSWORD of a REST user.
  existingSecret: lockstep-apply
  # Further options of `lockstep apply`, such as --allow-promote.
  args: []
  resources:
    requests: { cpu: 100m, memory: 128Mi }

monitoring:
  # The label "cluster" of all series. Default: NAMESPACE/NAME.
  cluster: ""
  podMonitor:
    enabled: false
    interval: 15s
    labels: {}
  # The rules and the dashboard cover all clusters, so enable them in one release only.
  prometheusRule:
    enabled: false
    labels: {}
  dashboard:
    enabled: false
    # Grafana's sidecar loads ConfigMaps with this label.
    labels: { grafana_dashboard: "1" }

# Kubernetes does not allow changing these after the install. Client mode does not use them.
storage:
  size: 100Gi
  # Default: the cluster's default class.
  className: ""

resources:
  requests: { cpu: "1", memory: 1Gi }
  limits: { memory: 2Gi }

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }

# The nodes' pods mount a service account token only if you name an account here, even "default",
# or if config, links or env name a path under /var/run/secrets. The account's own setting then applies.
serviceAccountName: ""

# These are passed to the nodes' pods as they are. The Job also uses nodeSelector and tolerations.
priorityClassName: ""
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
# A podAntiAffinity here replaces that of joined.antiAffinity or client.antiAffinity.
affinity: {}
topologySpreadConstraints: []
env: []
extraVolumes: []
extraVolumeMounts: []
