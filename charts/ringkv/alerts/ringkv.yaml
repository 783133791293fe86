# Prometheus alerting rules. The chart installs them as a PrometheusRule (alerts.enabled); any other Prometheus can
# load this file directly. docs/operate/runbook.md has a section for each alert.
#
# Node metrics have a pod label. The name of the KVCluster is the part of that label before the last dash.
groups:
  - name: ringkv
    rules:
      # Some keys cannot be read or written. The first clause uses the operator's condition. The second uses node metrics, so it
      # also works without the operator. The third covers a cluster outside Kubernetes whose nodes are all down.
      - alert: RingkvUnavailable
        expr: |-
          max by (kvcluster_namespace, kvcluster) (ringkv_kvcluster_condition{condition="Available"}) < 1
          unless max by (kvcluster_namespace, kvcluster) (ringkv_kvcluster_nodes) == 0
          or min by (kvcluster_namespace, kvcluster) (
            label_replace(label_replace(ringkv_leaderless_partitions, "kvcluster", "$1", "pod", "(.+)-[0-9]+"), "kvcluster_namespace", "$1", "namespace", "(.*)")
          ) > 0
          or max by (kvcluster_namespace, kvcluster) (
            label_replace(label_replace(up and on (job, instance) last_over_time(ringkv_nodes{container=""}[1d]), "kvcluster", "$1", "pod", "(.+)-[0-9]+"), "kvcluster_namespace", "$1", "namespace", "(.*)")
          ) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "KVCluster {{ $labels.kvcluster_namespace }}/{{ $labels.kvcluster }} has unavailable partitions: bring its nodes back up"
          description: "Run: kubectl kv doctor --namespace {{ $labels.kvcluster_namespace }} --cluster {{ $labels.kvcluster }}"
          runbook: docs/operate/runbook.md#ringkvunavailable
      - alert: RingkvWritesRefused
        expr: |-
          max by (namespace, kvcluster) (label_replace(
            ringkv_disk_full == 1
            or (ringkv_memory_used_bytes - ringkv_memory_evictable_bytes or ringkv_memory_used_bytes) >= (ringkv_memory_limit_bytes > 0)
            or sum by (namespace, pod) (rate(ringkv_resp_errors_total{error=~"OOM|DISKFULL"}[5m])) > 0,
            "kvcluster", "$1", "pod", "(.+)-[0-9]+"
          ))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} is rejecting writes: add memory or expand its volumes"
          description: "Run: kubectl kv doctor --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook: docs/operate/runbook.md#ringkvwritesrefused
      - alert: RingkvDegraded
        expr: |-
          max by (kvcluster_namespace, kvcluster) (ringkv_kvcluster_condition{condition="Degraded"}) == 1
          or sum by (kvcluster_namespace, kvcluster) (
            label_replace(label_replace(ringkv_underreplicated_partitions, "kvcluster", "$1", "pod", "(.+)-[0-9]+"), "kvcluster_namespace", "$1", "namespace", "(.*)")
          ) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "KVCluster {{ $labels.kvcluster_namespace }}/{{ $labels.kvcluster }} is degraded and needs attention"
          description: "Run: kubectl kv doctor --namespace {{ $labels.kvcluster_namespace }} --cluster {{ $labels.kvcluster }}"
          runbook: docs/operate/runbook.md#ringkvdegraded
      - alert: RingkvMemoryFilling
        expr: |-
          max by (namespace, kvcluster) (label_replace(
            (ringkv_memory_used_bytes - ringkv_memory_evictable_bytes or ringkv_memory_used_bytes) / (ringkv_memory_limit_bytes > 0)
            unless (ringkv_memory_used_bytes < 0.9 * ringkv_memory_limit_bytes and ringkv_tier_key_bytes),
            "kvcluster", "$1", "pod", "(.+)-[0-9]+"
          )) > 0.85
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A node of KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} has {{ $value | humanizePercentage }} of its data memory in use: add nodes or memory"
          description: "Run: kubectl kv doctor --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook: docs/operate/runbook.md#ringkvmemoryfilling
      - alert: RingkvIndexLacksMemory
        expr: max by (namespace, kvcluster) (label_replace(ringkv_search_indexes{state="lacks_memory"}, "kvcluster", "$1", "pod", "(.+)-[0-9]+")) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A search index of KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} does not fit in a node's memory: add nodes or memory"
          description: "Run: kubectl kv status --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook: docs/operate/runbook.md#ringkvindexlacksmemory
      - alert: RingkvVolumeFilling
        expr: >-
          min by (namespace, kvcluster) (label_replace(
            (1 - ringkv_tier_bytes{state="live"} / ignoring (state) (ringkv_tier_limit_bytes > 0) < 0.15)
            or (1 - ringkv_disk_data_bytes / (ringkv_disk_data_limit_bytes > 0) < ringkv_disk_free_bytes / ringkv_disk_total_bytes)
            or ringkv_disk_free_bytes / ringkv_disk_total_bytes,
          "kvcluster", "$1", "pod", "(.+)-[0-9]+")) < 0.15
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A volume of KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} has only {{ $value | humanizePercentage }} of its capacity left: increase storage.size"
          description: "Run: kubectl kv doctor --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook: docs/operate/runbook.md#ringkvvolumefilling
      - alert: RingkvDiskSlow
        expr: max by (namespace, kvcluster) (label_replace(rate(ringkv_log_sync_seconds_total[5m]) / (rate(ringkv_log_syncs_total[5m]) > 0), "kvcluster", "$1", "pod", "(.+)-[0-9]+")) > 0.05
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A disk of KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} takes {{ $value | humanizeDuration }} per fsync on average: check the storage"
          description: "Run: kubectl kv top --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook: docs/operate/runbook.md#ringkvdiskslow
      - alert: RingkvDiskHung
        expr: max by (namespace, kvcluster, pod) (label_replace(ringkv_disk_stalled_seconds, "kvcluster", "$1", "pod", "(.+)-[0-9]+")) > 10
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.pod }} in KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} does not respond: check the storage"
          description: "Run: kubectl kv doctor --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook: docs/operate/runbook.md#ringkvdiskhung
      - alert: RingkvCertificateEnds
        expr: min by (namespace, kvcluster, use) (label_replace(ringkv_certificate_expiry_seconds unless ringkv_certificate_renewal_seconds > 0, "kvcluster", "$1", "pod", "(.+)-[0-9]+")) < 7 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The certificate for {{ $labels.use }} of KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} expires in {{ $value | humanizeDuration }}: renew its Secret"
          description: "Run: kubectl kv doctor --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook: docs/operate/runbook.md#ringkvcertificateends
      - alert: RingkvNotBackedUp
        expr: |-
          max by (kvcluster_namespace, kvcluster) (ringkv_kvcluster_condition{condition="BackedUp"}) < 1
          unless max by (kvcluster_namespace, kvcluster) (ringkv_kvcluster_nodes) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "KVCluster {{ $labels.kvcluster_namespace }}/{{ $labels.kvcluster }} has missing, outdated or damaged backups"
          description: "Run: kubectl kv backup ls --namespace {{ $labels.kvcluster_namespace }} --cluster {{ $labels.kvcluster }}"
          runbook: docs/operate/runbook.md#ringkvnotbackedup
      # The chart replaces the 26 here with alerts.newestHours, and the 9 in RingkvBackupNotVerified with alerts.verifiedDays.
      - alert: RingkvBackupTooOld
        expr: time() - max by (namespace, kvcluster) (label_replace(ringkv_backup_restorable_timestamp_seconds, "kvcluster", "$1", "pod", "(.+)-[0-9]+")) > 26 * 3600
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Writes to KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} in the last {{ $value | humanizeDuration }} are not backed up: take a backup"
          description: "Run: kubectl kv backup now --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook: docs/operate/runbook.md#ringkvbackuptooold
      # RingkvBackupTooOld cannot fire if no node reports a restorable time, so this alert covers that case.
      - alert: RingkvBackupsUnreadable
        expr: |-
          max by (namespace, kvcluster) (label_replace(ringkv_backups_enabled, "kvcluster", "$1", "pod", "(.+)-[0-9]+")) == 1
          unless max by (namespace, kvcluster) (label_replace(ringkv_backup_restorable_timestamp_seconds, "kvcluster", "$1", "pod", "(.+)-[0-9]+"))
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} cannot read its backup location and is not taking backups: check the bucket"
          description: "Run: kubectl kv backup ls --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook: docs/operate/runbook.md#ringkvbackupsunreadable
      - alert: RingkvLogNotArchived
        expr: max by (namespace, kvcluster, reason) (label_replace(max_over_time(ringkv_backup_log_delayed[1m]), "kvcluster", "$1", "pod", "(.+)-[0-9]+")) == 1
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} is late in archiving its log ({{ $labels.reason }}): check the bucket"
          description: "Run: kubectl kv doctor --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook: docs/operate/runbook.md#ringkvlognotarchived
      - alert: RingkvClockWrong
        expr: |
          max by (namespace, kvcluster, pod) (label_replace(
            abs(ringkv_clock_skew_seconds) > 0 or abs(ringkv_time_seconds - timestamp(ringkv_time_seconds)) > 60,
            "kvcluster", "$1", "pod", "(.+)-[0-9]+"))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.namespace }}/{{ $labels.pod }} is off by {{ $value | humanizeDuration }}: check NTP on its machine"
          description: "Run: kubectl kv doctor --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook: docs/operate/runbook.md#ringkvclockwrong
      - alert: RingkvExpiryStopped
        expr: max by (namespace, kvcluster) (label_replace(ringkv_log_time_ahead_seconds, "kvcluster", "$1", "pod", "(.+)-[0-9]+")) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Keys of KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} do not expire, because its log is {{ $value | humanizeDuration }} in the future: check the clocks"
          description: "Run: kubectl kv doctor --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook: docs/operate/runbook.md#ringkvexpirystopped
      - alert: RingkvHoldsBack
        expr: max by (namespace, kvcluster) (label_replace(ringkv_holds_back{reason!="Drill"}, "kvcluster", "$1", "pod", "(.+)-[0-9]+")) == 1
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} may run on moved or copied volumes, and has no backups or standby: run kubectl kv takeover, or declare a drill"
          description: "Run: kubectl kv doctor --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook: docs/operate/runbook.md#ringkvholdsback
      - alert: RingkvDuplicateNode
        expr: max by (namespace, kvcluster) (label_replace(ringkv_duplicate_peers, "kvcluster", "$1", "pod", "(.+)-[0-9]+")) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "A second process claims to be a node of KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }}: stop it"
          description: "Run: kubectl kv doctor --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook: docs/operate/runbook.md#ringkvduplicatenode
      - alert: RingkvStandbyBehind
        expr: min by (namespace, kvcluster) (label_replace(ringkv_standby_lag_seconds, "kvcluster", "$1", "pod", "(.+)-[0-9]+")) > 120
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} reports a standby that is {{ $value | humanizeDuration }} behind: check both clusters"
          description: "Run: kubectl kv standby status --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook: docs/operate/runbook.md#ringkvstandbybehind
      - alert: RingkvStandbyProblem
        expr: max by (namespace, kvcluster, reason) (label_replace(ringkv_standby_problem{reason!~"PartitionUnavailable|Copying"}, "kvcluster", "$1", "pod", "(.+)-[0-9]+"))
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} reports {{ $labels.reason }} for standby replication: check both clusters"
          description: "Run: kubectl kv standby status --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook: docs/operate/runbook.md#ringkvstandbyproblem
      - alert: RingkvBackupNotVerified
        expr: time() - (max by (namespace, kvcluster) (label_replace(ringkv_backup_last_verified_timestamp_seconds, "kvcluster", "$1", "pod", "(.+)-[0-9]+")) > 0) > 9 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No backup of KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} has been verified for {{ $value | humanizeDuration }}: verify the latest backup"
          description: "Run: kubectl kv backup verify --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook: docs/operate/runbook.md#ringkvbackupnotverified
      # Nodes are running, but the operator reports no metrics for them.
      - alert: RingkvOperatorAway
        expr: count(ringkv_map_epoch{container!=""}) > 0 unless on () count(ringkv_kvcluster_condition)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The ringkv operator reports no metrics: check that it is running and that Prometheus scrapes it"
          description: "Run: kubectl get pods --all-namespaces --selector app.kubernetes.io/name=ringkv,app.kubernetes.io/component=manager"
          runbook: docs/operate/runbook.md#ringkvoperatoraway
