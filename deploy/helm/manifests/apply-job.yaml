# Applies a links file to the node of standalone.yaml (docs/reference/automation.md).
# The Job needs a REST user:
#   kubectl create secret generic lockstep-apply --from-literal=LOCKSTEP_USER=... --from-literal=LOCKSTEP_PASSWORD=...
# The nodes resolve references, so mount the source's password in their pods, under /etc/lockstep-links.
# A Job runs once. After a change: kubectl replace --force -f apply-job.yaml
tls: { existingSecret: lockstep-tls }
links:
  - name: west
    configs:
      bootstrap.servers: kafka.west.example.com:9093
      security.protocol: SASL_SSL
      sasl.mechanism: SCRAM-SHA-512
      sasl.username: lockstep
      sasl.password: ${file:/etc/lockstep-links/west-password}
    mirrors: [orders, payments]
