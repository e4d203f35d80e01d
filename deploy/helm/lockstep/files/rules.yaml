# Copied from deploy/prometheus/lockstep-rules.yaml by npm run generate:chart.
# Lockstep alerts, for rule_files in prometheus.yml. Runbooks: docs/alerts.md.
# They rely on the job and the label "cluster" of scrape.yaml.
groups:
  - name: lockstep-mirrors
    rules:
      - alert: LockstepMirrorUnhealthy
        expr: |
          max by (cluster, link, topic) (lockstep_mirror_health{health=~"UNHEALTHY|UNKNOWN"}) == 1
          unless on (cluster, link)
          max by (cluster, link) (lockstep_link_state{state=~"UNAVAILABLE|FAILED"}) == 1
          unless on (cluster, link, topic)
          max by (cluster, link, topic) (lockstep_mirror_state{state=~"FAILED|STOPPED"}) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Records of mirror {{ $labels.topic }} do not reach the cluster, or its state is unknown"
          description: "A failover now may lose records. The health reasons of the mirror name the cause."
          runbook: docs/alerts.md#lockstepmirrorunhealthy
      - alert: LockstepMirrorDegraded
        expr: |
          count by (cluster, link, reason) (
            lockstep_mirror_health_reason{reason!~"TASK_FAILING|TOMBSTONES_AT_RISK|VISIBLE_FILLERS|LAGGING|NOT_CAUGHT_UP|IN_TRANSITION"}
            and on (cluster, link, topic)
            lockstep_mirror_health{health="DEGRADED"} == 1
          )
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} mirrors of link {{ $labels.link }} are degraded ({{ $labels.reason }})"
          description: "Records reach the cluster, but with less redundancy or more delay, or a failover cannot be recorded."
          runbook: docs/alerts.md#lockstepmirrordegraded
      - alert: LockstepMirrorLagging
        expr: |
          max by (cluster, link, topic) (lockstep_mirror_lag_seconds) > 300
          unless on (cluster, link)
          max by (cluster, link) (lockstep_link_state{state=~"UNAVAILABLE|PAUSED|FAILED"}) == 1
          unless on (cluster, link, topic)
          max by (cluster, link, topic) (lockstep_mirror_state{state=~"PAUSED|FAILED"}) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Mirror {{ $labels.topic }} is {{ $value | humanizeDuration }} behind its source"
          description: "The mirror has not caught up during this time. A failover now would lose the records that are not mirrored."
          runbook: docs/alerts.md#lockstepmirrorlagging
      - alert: LockstepMirrorLagGrowing
        expr: |
          max by (cluster, link, topic) (deriv(lockstep_mirror_lag_records[10m])) > 0
          and
          max by (cluster, link, topic) (lockstep_mirror_lag_seconds) > 120
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The lag of mirror {{ $labels.topic }} is growing by {{ $value | humanize }} records per second"
          description: "The source receives records faster than the link mirrors them."
          runbook: docs/alerts.md#lockstepmirrorlaggrowing
      - alert: LockstepMirrorFailed
        expr: max by (cluster, link, topic) (lockstep_mirror_state{state="FAILED"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Mirror {{ $labels.topic }} has failed"
          description: "At least one partition is no longer mirrored and needs operator action."
          runbook: docs/alerts.md#lockstepmirrorfailed
      - alert: LockstepMirrorPaused
        expr: max by (cluster, link, topic) (lockstep_mirror_state{state="PAUSED"}) == 1
        for: 4h
        labels: { severity: info }
        annotations:
          summary: "Mirror {{ $labels.topic }} has been paused for hours"
          description: "Records that source retention deletes before the mirror is resumed will never be mirrored."
          runbook: docs/alerts.md#lockstepmirrorpaused
      - alert: LockstepTombstonesAtRisk
        expr: max by (cluster, link, topic) (lockstep_mirror_delete_retention_ratio) > 0.5
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Mirror {{ $labels.topic }} is behind by more than half of its delete.retention.ms"
          description: "The source may soon remove tombstones and transaction markers that are not mirrored."
          runbook: docs/alerts.md#locksteptombstonesatrisk
      - alert: LockstepStopWaiting
        expr: max by (cluster, link, topic) (lockstep_mirror_state{state="PENDING_STOPPED"}) == 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "Mirror {{ $labels.topic }} has been waiting to stop for half an hour"
          description: "A promote or failover cannot complete. The topic stays read-only until it does."
          runbook: docs/alerts.md#lockstepstopwaiting
      - alert: LockstepRecordsStranded
        expr: max by (cluster, link, topic) (lockstep_mirror_stranded_records) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Records of {{ $labels.topic }} are stranded at the source of link {{ $labels.link }}"
          description: "The old source has records beyond the point where the mirror stopped. Producers may still be writing to it."
          runbook: docs/alerts.md#locksteprecordsstranded
      - alert: LockstepCutoverBlocksWrites
        expr: max by (cluster, link) (lockstep_cutover_write_block_seconds) > 180
        labels: { severity: critical }
        annotations:
          summary: "The cutover of link {{ $labels.link }} has blocked producers for {{ $value | humanizeDuration }}"
          description: "The cutover has neither completed nor rolled back. Its topics may be writable on neither cluster."
          runbook: docs/alerts.md#lockstepcutoverblockswrites
      - alert: LockstepRolesWaiting
        expr: max by (cluster, link, topic) (lockstep_mirror_state{state=~"PENDING_SYNCHRONIZE|PENDING_MIRROR"}) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The reverse of topic {{ $labels.topic }} has been pending for 15 minutes"
          description: "The topic may be read-only on both clusters until the reverse completes."
          runbook: docs/alerts.md#locksteproleswaiting
      - alert: LockstepRestoreWaiting
        expr: max by (cluster, link, topic) (lockstep_mirror_state{state=~"PENDING_SETUP_FOR_RESTORE|PENDING_RESTORE"}) == 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "Topic {{ $labels.topic }} has been waiting to be restored for half an hour"
          description: "The topic is read-only and is not mirrored until the restore completes."
          runbook: docs/alerts.md#locksteprestorewaiting
      - alert: LockstepIncident
        expr: sum by (cluster, kind) (increase(lockstep_incidents_total{kind!="fence_changed"}[15m])) > 0
        labels: { severity: critical }
        annotations:
          summary: "A mirror reported an incident of kind {{ $labels.kind }}"
          description: "Records may have been lost, or the mirror may differ from its source. Check the mirror's history."
          runbook: docs/alerts.md#lockstepincident
      - alert: LockstepFenceChanged
        expr: sum by (cluster) (increase(lockstep_fence_changes_total[15m])) > 0
        labels: { severity: critical }
        annotations:
          summary: "The write fence of a mirror was changed externally"
          description: "Lockstep restored the configs or ACLs that keep the mirror read-only. Clients may have written to it before that."
          runbook: docs/alerts.md#lockstepfencechanged
  - name: lockstep-links
    rules:
      - alert: LockstepLinkUnavailable
        expr: max by (cluster, link) (lockstep_link_state{state="UNAVAILABLE"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The source of link {{ $labels.link }} is unavailable"
          description: "Several consecutive probes have failed. Mirrors stay readable but receive no new records."
          runbook: docs/alerts.md#locksteplinkunavailable
      - alert: LockstepLinkFailed
        expr: max by (cluster, link) (lockstep_link_state{state="FAILED"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Link {{ $labels.link }} has failed"
          description: "The link usually needs operator action. Check its credentials, its permissions and the source cluster id."
          runbook: docs/alerts.md#locksteplinkfailed
      - alert: LockstepLinkPaused
        expr: max by (cluster, link) (lockstep_link_state{state="PAUSED"}) == 1
        for: 4h
        labels: { severity: info }
        annotations:
          summary: "Link {{ $labels.link }} has been paused for hours"
          description: "Records that source retention deletes before the link is resumed will never be mirrored."
          runbook: docs/alerts.md#locksteplinkpaused
      - alert: LockstepTaskFailing
        expr: max by (cluster, link, task) (lockstep_link_task_state{state="IN_ERROR"}) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Task {{ $labels.task }} of link {{ $labels.link }} is failing"
          description: "The task cannot sync at least one config, partition, group offset, ACL or new topic."
          runbook: docs/alerts.md#locksteptaskfailing
      - alert: LockstepSchemasNotSynced
        expr: |
          max by (cluster, link) (lockstep_schema_sync_age_seconds > 300 or lockstep_schema_subjects{state="FAILED"} > 0)
            unless on (cluster, link) lockstep_link_state{state="PAUSED"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Schemas of link {{ $labels.link }} are not in sync"
          description: "After a failover, records with a missing schema would be unreadable."
          runbook: docs/alerts.md#lockstepschemasnotsynced
      - alert: LockstepSubjectsNotReleased
        expr: max by (cluster, link) (lockstep_schema_subjects{state="PENDING_RELEASE"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} subjects of link {{ $labels.link }} are still locked"
          description: "Their topics are writable, but producers cannot register schemas."
          runbook: docs/alerts.md#lockstepsubjectsnotreleased
      - alert: LockstepGroupOffsetsConflict
        expr: sum by (cluster, link) (increase(lockstep_group_offsets_skipped_total{reason="CONFLICT"}[15m])) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "Link {{ $labels.link }} skips group offsets that conflict with local commits"
          description: "After a failover, these groups would resume from the local commit instead of the source's."
          runbook: docs/alerts.md#lockstepgroupoffsetsconflict
      - alert: LockstepGroupOffsetsStale
        expr: sum by (cluster, link) (lockstep_group_offsets{state=~"STALE|INCOMPLETE"}) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "Group offsets of link {{ $labels.link }} are out of date or incomplete"
          description: "If the source is lost now, these groups resume from an old commit, or without its metadata."
          runbook: docs/alerts.md#lockstepgroupoffsetsstale
      - alert: LockstepRecoveryPointTooOld
        expr: |
          max by (cluster, link) (lockstep_recovery_point_objective_seconds)
          unless on (cluster, link)
          max by (cluster, link) (lockstep_recovery_point_age_seconds)
            <= max by (cluster, link) (lockstep_recovery_point_objective_seconds)
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Link {{ $labels.link }} misses its recovery point objective of {{ $value | humanizeDuration }}"
          description: "A failover now could lose older records than the objective allows."
          runbook: docs/alerts.md#locksteprecoverypointtooold
      - alert: LockstepNoCoordinator
        expr: max by (cluster) (lockstep_link_coordinator) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no link coordinator"
          description: "Partitions led by a Lockstep node are still mirrored. Mirror actions, syncs and link changes are unavailable."
          runbook: docs/alerts.md#lockstepnocoordinator
  - name: lockstep-nodes
    rules:
      - alert: LockstepNodeDown
        expr: up{job="lockstep"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.instance }} is down"
          description: "The process has exited, hangs or is unreachable. In joined mode, other replicas take over its partitions."
          runbook: docs/alerts.md#lockstepnodedown
      - alert: LockstepNodeHung
        expr: |
          max by (cluster, instance) (nodejs_eventloop_lag_max_seconds and on (job, instance) lockstep_info) > 3
          or
          sum by (cluster, instance) (increase(lockstep_main_loop_stalls_total[10m])) > 0
        labels: { severity: critical }
        annotations:
          summary: "The main thread of node {{ $labels.instance }} was blocked"
          description: "The node served no requests and mirrored nothing for several seconds. A joined node requests fencing while it is blocked."
          runbook: docs/alerts.md#lockstepnodehung
      - alert: LockstepDiskFilling
        expr: min by (cluster, instance) (lockstep_disk_free_bytes / lockstep_disk_size_bytes) < 0.15
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} has less than 15% free disk space"
          description: "The node stops mirroring when its disk is full."
          runbook: docs/alerts.md#lockstepdiskfilling
      - alert: LockstepDiskFailed
        expr: max by (cluster, instance) (max_over_time(lockstep_disk_failed[2m])) == 1
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.instance }} has a full or failing disk"
          description: "A joined node has handed over its leaderships. A standalone node cannot write."
          runbook: docs/alerts.md#lockstepdiskfailed
      - alert: LockstepReplicasImpaired
        expr: max by (cluster, instance) (lockstep_replicas_impaired) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.instance }} has impaired replicas"
          description: "A log cannot be opened, waits for its followers, or lacks records that a follower has."
          runbook: docs/alerts.md#lockstepreplicasimpaired
      - alert: LockstepDamagedLeader
        expr: max by (cluster, instance) (lockstep_damaged_leader_total unless lockstep_damaged_leader_total offset 15m == lockstep_damaged_leader_total) > 0
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.instance }} was elected with a log that had lost records"
          description: "The followers have kept their records."
          runbook: docs/alerts.md#lockstepdamagedleader
      - alert: LockstepFilesNearLimit
        expr: max by (cluster, instance) (process_open_fds / process_max_fds and on (job, instance) lockstep_info) > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptor limit"
          description: "At the limit, the node cannot open segments or accept connections."
          runbook: docs/alerts.md#lockstepfilesnearlimit
  - name: lockstep-joined
    rules:
      - alert: LockstepNodeFenced
        expr: max by (cluster, node) (lockstep_node_fenced) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.node }} is fenced by cluster {{ $labels.cluster }}"
          description: "The node leads no partitions. Its mirrors continue only if they have a standby."
          runbook: docs/alerts.md#lockstepnodefenced
      - alert: LockstepHeartbeatsLate
        expr: max by (cluster, instance) (lockstep_membership_heartbeat_age_seconds) > 4.5
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} has received no heartbeat response for {{ $value | humanizeDuration }}"
          description: "After broker.session.timeout.ms (9 s) the node is fenced."
          runbook: docs/alerts.md#lockstepheartbeatslate
      - alert: LockstepClockSkew
        expr: max by (cluster, instance) (abs(lockstep_membership_clock_skew_seconds)) > 30
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clock of node {{ $labels.instance }} differs from the controller's by {{ $value | humanizeDuration }}"
          description: "Recorded times are wrong, and nodes of earlier releases refuse the node's requests."
          runbook: docs/alerts.md#lockstepclockskew
      - alert: LockstepMetadataStopped
        expr: max by (cluster, instance) (lockstep_membership_metadata_stopped) == 1
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.instance }} cannot apply the cluster metadata"
          description: "This version of Lockstep does not support the upgraded cluster. The node has requested fencing and must be upgraded."
          runbook: docs/alerts.md#lockstepmetadatastopped
      - alert: LockstepMetadataBehind
        expr: min by (cluster, instance) (min_over_time(lockstep_membership_metadata_lag[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} lags behind the cluster metadata"
          description: "The node uses stale metadata and delays the controlled shutdown of other brokers."
          runbook: docs/alerts.md#lockstepmetadatabehind
      - alert: LockstepIsrTooSmall
        expr: sum by (cluster) (lockstep_mirror_partitions_below_min_java_isr) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} mirror partitions have too few Kafka brokers in sync"
          description: "A promote waits until min.insync.replicas brokers are in sync. A failover would proceed with fewer replicas."
          runbook: docs/alerts.md#lockstepisrtoosmall
      - alert: LockstepMirrorsLedByKafka
        expr: max by (cluster) (lockstep_mirror_partitions_misplaced{condition="LED_BY_KAFKA"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} mirror partitions are led by Kafka brokers"
          description: "These partitions are readable but receive no new records."
          runbook: docs/alerts.md#lockstepmirrorsledbykafka
      - alert: LockstepMirrorsWithoutLeader
        expr: max by (cluster) (lockstep_mirror_partitions_misplaced{condition="WITHOUT_LEADER"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} mirror partitions have no leader"
          description: "These partitions can be neither read nor mirrored."
          runbook: docs/alerts.md#lockstepmirrorswithoutleader
      - alert: LockstepMirrorsMisplaced
        expr: max by (cluster, condition) (lockstep_mirror_partitions_misplaced{condition=~"OFF_LOCKSTEP|NOT_PREFERRED"}) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} mirror partitions are misplaced ({{ $labels.condition }})"
          description: "The partitions were reassigned outside Lockstep, which does not move them back automatically."
          runbook: docs/alerts.md#lockstepmirrorsmisplaced
      - alert: LockstepForeignPartitions
        expr: max by (cluster) (lockstep_foreign_partitions) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions of ordinary topics remain on Lockstep nodes"
          description: "They go offline with the node if they have no other replica."
          runbook: docs/alerts.md#lockstepforeignpartitions
  - name: lockstep-client-mode
    rules:
      - alert: LockstepNodeWithoutLease
        expr: max by (cluster, instance) (lockstep_client_mode_lease) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.instance }} may not write to the destination"
          description: "The node is not a member of the group of nodes. It mirrors nothing, and any other nodes have its partitions."
          runbook: docs/alerts.md#lockstepnodewithoutlease
      - alert: LockstepVisibleFillers
        expr: max by (cluster, link, topic) (lockstep_mirror_health_reason{reason="VISIBLE_FILLERS"}) == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "Mirror {{ $labels.topic }} has held visible fillers for an hour"
          description: "Consumers can read records that the source does not have. Filler tombstones also block a promote or failover."
          runbook: docs/alerts.md#lockstepvisiblefillers
