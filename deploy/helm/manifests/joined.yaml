# Two Lockstep nodes that join an existing Kafka cluster as brokers 1000 and 1001 (docs/reference/joining.md). Needs Kubernetes 1.28.
# If a Kafka broker or controller has had one of these ids, change the 100 in node.id=100$(POD_INDEX) before the first start.
# The secret lockstep-tls has the certificate of the REST API (docs/reference/kubernetes.md#without-helm).
# Replace the cluster's id and the controllers' addresses. The secret lockstep has the files "users" (docs/reference/security.md) and
# "secret.key", the same for all nodes: openssl rand -base64 32 > secret.key
# kubectl create secret generic lockstep --from-file=users --from-file=secret.key
mode: joined
tls: { existingSecret: lockstep-tls }
joined:
  clusterId: 4L6g3nShT-eMCtK--X86sw
  controllers: [kafka-controller-0.kafka:9093, kafka-controller-1.kafka:9093]
