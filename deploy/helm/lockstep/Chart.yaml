apiVersion: v2
name: lockstep
description: Cluster linking for Apache Kafka, without forking Kafka
type: application
keywords: [kafka, replication, disaster-recovery]
# `npm run generate:chart` copies both versions from package.json.
version: 0.7.0
appVersion: 0.7.0
