apiVersion: kafka.strimzi.io/v1
kind: KafkaMirrorMaker2
metadata:
  name: west-to-east
spec:
  version: 4.3.1
  replicas: 2
  target:
    alias: east
    bootstrapServers: east-kafka-bootstrap:9092
    groupId: mirror-maker
  mirrors:
    - source:
        alias: west
        bootstrapServers: west-kafka-bootstrap:9093
        tls:
          trustedCertificates:
            - secretName: west-ca
              certificate: ca.crt
        authentication:
          type: scram-sha-512
          username: mirror
          passwordSecret:
            secretName: mirror-user
            password: password
      topicsPattern: orders
      groupsPattern: billing|shipping-\d+
      sourceConnector:
        tasksMax: 4
        config:
          replication.policy.class: org.apache.kafka.connect.mirror.IdentityReplicationPolicy
      checkpointConnector:
        config:
          replication.policy.class: org.apache.kafka.connect.mirror.IdentityReplicationPolicy
          sync.group.offsets.enabled: "true"
