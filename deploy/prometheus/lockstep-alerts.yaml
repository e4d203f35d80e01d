# The Lockstep alerts, for rule_files in prometheus.yml. docs/generated/alerts.md is written from them.
# They rely on the job and the label "cluster" of scrape.yaml.
#
# One outage pages once: a rule is silent while an earlier rule of the group fires for its cause. Keep the order, and
# keep the "for" of the later rule longer. A pending alert silences nothing, or a cause that flaps would hide a fault.
groups:
  - name: lockstep
    rules:
      - alert: LockstepClusterImpaired
        # The day of "up" covers nodes that have vanished from service discovery.
        expr: |
          group by (cluster) (lockstep_link_health_reason{reason=~"CREDENTIALS_REFUSED|WITHOUT_LEADER|LED_BY_KAFKA|NO_BROKER_IN_SYNC|NOT_REPLICATED|UNDER_MIN_ISR|STALE_METADATA|NODE_UNREACHABLE|NO_COORDINATOR"})
          or
          (group by (cluster) (last_over_time(up{job="lockstep"}[1d])) unless on (cluster) lockstep_link_coordinator == 1)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The nodes or brokers of cluster {{ $labels.cluster }} cannot mirror"
          description: "The cluster has no link coordinator, or a node or Kafka broker that a mirror needs has failed. A failover now may lose records, or may not finish."
          check: "Look at `lockstep node list` and the warnings of `lockstep link list`. If no node responds, look at the nodes' processes and `/readyz`."
          remedy: "Start the nodes or brokers, or apply the remedy of the first warning. If you have removed the nodes on purpose, silence the alert for a day."
          runbook: docs/generated/alerts.md#lockstepclusterimpaired
      - alert: LockstepSourceLost
        expr: group by (cluster, link) (lockstep_link_health_reason{reason=~"SOURCE_UNAVAILABLE|LINK_FAILED"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Link {{ $labels.link }} cannot read its source"
          description: "The source or one of its brokers does not respond, or refuses the link. Mirrors stay readable but receive no new records."
          check: "Look at the cause that `lockstep status` names."
          remedy: "Restore the source, the network or the link's credentials. If the source is lost, run `lockstep failover` (docs/fail-over.md)."
          runbook: docs/generated/alerts.md#lockstepsourcelost
      - alert: LockstepProducersBlocked
        expr: max by (cluster, link) (lockstep_cutover_write_block_seconds) > 180
        labels: { severity: critical }
        annotations:
          summary: "The cutover of link {{ $labels.link }} has blocked producers for {{ $value | humanizeDuration }}"
          description: "The topics of the cutover may be writable on neither cluster."
          check: "Look at `lockstep cutover --link LINK --status`, which names what the cutover waits for."
          remedy: "Remove that cause, or roll back with `lockstep cutover --link LINK --abort`. If the cutover has ended, `--unblock` lifts its block."
          runbook: docs/generated/alerts.md#lockstepproducersblocked
      - alert: LockstepLinkUnhealthy
        expr: |
          group by (cluster, link) (lockstep_link_health_reason{health=~"UNHEALTHY|UNKNOWN"})
          unless on (cluster) ALERTS{alertstate="firing",alertname="LockstepClusterImpaired"}
          unless on (cluster, link) ALERTS{alertstate="firing",alertname=~"LockstepSourceLost|LockstepProducersBlocked"}
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Link {{ $labels.link }} is unhealthy"
          description: "A mirror has failed, is blocked or differs from its source, records are stranded, or the health is unknown."
          check: "Look at the warnings of `lockstep link describe LINK`."
          remedy: "Apply the remedy of the first warning (docs/generated/health.md#health-reasons)."
          runbook: docs/generated/alerts.md#locksteplinkunhealthy
      - alert: LockstepRecordsAtRisk
        # The omitted kinds need no action, or lower the mirror's health while they last.
        expr: |
          group by (cluster) (
            increase(lockstep_incidents_total{kind!~"truncation|topic_id_changed|corruption|foreign_write|taken_away|retention_refused|stalled|fork|config_changed"}[15m]) > 0
            or (lockstep_damaged_leader_total unless lockstep_damaged_leader_total offset 15m == lockstep_damaged_leader_total) > 0
          )
        labels: { severity: critical }
        annotations:
          summary: "A mirror of cluster {{ $labels.cluster }} may have lost records, or accepted foreign ones"
          description: "Mirroring continues after the incident, so the mirror's health may not show it."
          check: "Look at `lockstep_incidents_total` for the kind, and at `lockstep mirror history TOPIC --link LINK`. If `lockstep_damaged_leader_total` has risen, a node's volume has lost data."
          remedy: "Apply the remedy for the kind (docs/generated/health.md#incidents), then run `lockstep verify TOPIC --link LINK`."
          runbook: docs/generated/alerts.md#locksteprecordsatrisk
      - alert: LockstepLinkDegraded
        expr: |
          group by (cluster, link) (
            lockstep_link_health_reason
            or lockstep_group_offsets{state=~"STALE|INCOMPLETE|CONFLICT"} > 0
            or lockstep_schema_subjects{state=~"FAILED|PENDING_RELEASE"} > 0
            or (lockstep_schema_sync_age_seconds > 300 unless on (cluster, link) lockstep_link_state{state="PAUSED"} == 1)
          )
          unless on (cluster) ALERTS{alertstate="firing",alertname="LockstepClusterImpaired"}
          unless on (cluster, link) ALERTS{alertstate="firing",alertname=~"LockstepSourceLost|LockstepProducersBlocked|LockstepLinkUnhealthy"}
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Link {{ $labels.link }} is degraded"
          description: "A failover now would be late, incomplete or less redundant. A mirror lags, a broker is out of sync, or a sync fails."
          check: "Look at the warnings of `lockstep link describe LINK`, then at `lockstep group list --link LINK` and `lockstep schema list --link LINK`."
          remedy: "Apply the remedies that these commands print (docs/generated/health.md#health-reasons)."
          runbook: docs/generated/alerts.md#locksteplinkdegraded
      - alert: LockstepNodeNeedsAttention
        # A node that has vanished from service discovery has no series, so the other nodes report it by its id.
        expr: |
          group by (cluster, instance, cause) (
            label_replace(up{job="lockstep"} == 0, "cause", "is down", "", "")
            or label_replace(lockstep_membership_fenced == 1, "cause", "is fenced", "", "")
            or label_replace(
              label_replace(group by (cluster, node) (lockstep_node_fenced == 1), "instance", "$1", "node", "(.*)")
              unless on (cluster) (up{job="lockstep"} == 0 or lockstep_membership_fenced == 1),
              "cause", "is fenced", "", ""
            )
            or label_replace(max_over_time(lockstep_membership_heartbeat_age_seconds[3m]) > 4.5, "cause", "gets late heartbeat responses", "", "")
            or label_replace(lockstep_client_mode_lease == 0, "cause", "has no lease", "", "")
            or label_replace(lockstep_credentials_refused > 0, "cause", "has refused credentials", "", "")
            or label_replace(max_over_time(lockstep_disk_failed[2m]) == 1, "cause", "has a failed disk", "", "")
            or label_replace(lockstep_replicas_impaired > 0, "cause", "has impaired replicas", "", "")
            or label_replace(lockstep_membership_metadata_stopped == 1, "cause", "needs an upgrade", "", "")
            or label_replace(min_over_time(lockstep_membership_metadata_lag[5m]) > 0, "cause", "has stale metadata", "", "")
            or label_replace(abs(lockstep_membership_clock_skew_seconds) > 30, "cause", "has a wrong clock", "", "")
            or label_replace(min_over_time(lockstep_foreign_partitions[10m]) > 0, "cause", "reports foreign partitions", "", "")
            or label_replace(min_over_time(lockstep_mirror_partitions_misplaced{condition="NOT_PREFERRED"}[10m]) > 0, "cause", "reports mirrors whose preferred leader is a Kafka broker", "", "")
            or label_replace(
              lockstep_mirror_partitions_below_min_java_isr > 0
              unless on (cluster) lockstep_link_health_reason{reason=~"BROKER_OUT_OF_SYNC|NO_BROKER_IN_SYNC|UNDER_MIN_ISR"},
              "cause", "leads mirrors with too few Kafka replicas for a promote", "", ""
            )
            or label_replace(lockstep_disk_free_bytes / lockstep_disk_size_bytes < 0.15, "cause", "is short of disk space", "", "")
            or label_replace(process_open_fds{job="lockstep"} / process_max_fds > 0.8, "cause", "is short of file descriptors", "", "")
            or label_replace(nodejs_eventloop_lag_max_seconds{job="lockstep"} > 3 or increase(lockstep_main_loop_stalls_total[10m]) > 0, "cause", "hangs", "", "")
            or label_replace((lockstep_certificate_expiry_timestamp_seconds or lockstep_link_certificate_expiry_timestamp_seconds) - time() < 14 * 86400, "cause", "has a certificate that expires within 14 days", "", "")
          )
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} {{ $labels.cause }}"
          description: "The node is down or impaired, or its disk, file descriptors or certificates are running out. If mirrors stop, a critical alert fires too."
          check: "Look at `lockstep node list`, and at the node's `/readyz` and log. In joined mode, look at `lockstep node placement` too."
          remedy: "Remove the cause before another node fails (docs/reference/monitoring.md#causes-on-a-node)."
          runbook: docs/generated/alerts.md#lockstepnodeneedsattention
      - alert: LockstepMirroringPaused
        expr: group by (cluster, link) (lockstep_link_state{state="PAUSED"} == 1 or lockstep_mirror_state{state="PAUSED"} == 1)
        for: 4h
        labels: { severity: info }
        annotations:
          summary: "Link {{ $labels.link }} or one of its mirrors has been paused for hours"
          description: "Records that source retention deletes during the pause will never be mirrored."
          check: "Look at `lockstep mirror list --link LINK`, and at the source's retention."
          remedy: "Resume the link or the mirrors, or silence the alert."
          runbook: docs/generated/alerts.md#lockstepmirroringpaused
