# One standalone node, for example at an edge site.
# Its Kafka listener authenticates no client, so it listens only on loopback. The secret key is on the data volume.
# The chart can change both.
# The secret lockstep-tls has the certificate of the REST API (docs/reference/kubernetes.md#without-helm).
# The secret lockstep-rest has a file "users" (docs/reference/security.md): kubectl create secret generic lockstep-rest --from-file=users
tls: { existingSecret: lockstep-tls }
rest: { existingSecret: lockstep-rest }
secretKey: { existingSecret: "" }
