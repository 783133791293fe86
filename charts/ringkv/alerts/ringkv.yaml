# Alerts for Prometheus. The chart makes a PrometheusRule of them (alerts.enabled); any other Prometheus can
# load this file as it is. docs/operate/runbook.md has a section for each.
#
# What a node measures has the label pod; the name of its KVCluster is what stands before the last dash.
groups:
  - name: ringkv
    rules:
      # Some keys can be neither read nor written. The second part is what the nodes say, for when the operator is away, too.
      # Outside of Kubernetes nobody says anything once all nodes are down: that is the third.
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
          summary: "KVCluster {{ $labels.kvcluster_namespace }}/{{ $labels.kvcluster }} cannot serve all keys: bring its nodes back"
          description: "Run: kubectl kv doctor --namespace {{ $labels.kvcluster_namespace }} --cluster {{ $labels.kvcluster }}"
          runbook_url: https://github.com/ringkv/ringkv/blob/main/docs/operate/runbook.md#ringkvunavailable
      - alert: RingkvWritesRefused
        expr: |-
          max by (namespace, kvcluster) (label_replace(
            ringkv_disk_full == 1
            or ringkv_memory_used_bytes >= (ringkv_memory_limit_bytes > 0)
            or sum by (namespace, pod) (rate(ringkv_resp_errors_total{error=~"OOM|DISKFULL"}[5m])) > 0,
            "kvcluster", "$1", "pod", "(.+)-[0-9]+"
          ))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} refuses writes: give it more memory or larger volumes"
          description: "Run: kubectl kv doctor --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook_url: https://github.com/ringkv/ringkv/blob/main/docs/operate/runbook.md#ringkvwritesrefused
      - alert: RingkvDegraded
        expr: |-
          max by (kvcluster_namespace, kvcluster) (ringkv_kvcluster_condition{condition="Degraded"}) == 1
          or sum by (kvcluster_namespace, kvcluster) (
            label_replace(label_replace(ringkv_underreplicated_partitions, "kvcluster", "$1", "pod", "(.+)-[0-9]+"), "kvcluster_namespace", "$1", "namespace", "(.*)")
          ) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "KVCluster {{ $labels.kvcluster_namespace }}/{{ $labels.kvcluster }} has a problem that will not go away by itself"
          description: "Run: kubectl kv doctor --namespace {{ $labels.kvcluster_namespace }} --cluster {{ $labels.kvcluster }}"
          runbook_url: https://github.com/ringkv/ringkv/blob/main/docs/operate/runbook.md#ringkvdegraded
      - alert: RingkvMemoryFilling
        expr: max by (namespace, kvcluster) (label_replace(ringkv_memory_used_bytes / (ringkv_memory_limit_bytes > 0), "kvcluster", "$1", "pod", "(.+)-[0-9]+")) > 0.85
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A node of KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} has {{ $value | humanizePercentage }} of its memory in use: add nodes or memory"
          description: "Run: kubectl kv doctor --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook_url: https://github.com/ringkv/ringkv/blob/main/docs/operate/runbook.md#ringkvmemoryfilling
      - alert: RingkvVolumeFilling
        expr: >-
          min by (namespace, kvcluster) (label_replace(
            (1 - ringkv_disk_data_bytes / (ringkv_disk_data_limit_bytes > 0) < ringkv_disk_free_bytes / ringkv_disk_total_bytes)
            or ringkv_disk_free_bytes / ringkv_disk_total_bytes,
          "kvcluster", "$1", "pod", "(.+)-[0-9]+")) < 0.15
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A volume of KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} has only {{ $value | humanizePercentage }} left: raise storage.size"
          description: "Run: kubectl kv doctor --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook_url: https://github.com/ringkv/ringkv/blob/main/docs/operate/runbook.md#ringkvvolumefilling
      - alert: RingkvDiskSlow
        expr: max by (namespace, kvcluster) (label_replace(rate(ringkv_log_sync_seconds_total[5m]) / (rate(ringkv_log_syncs_total[5m]) > 0), "kvcluster", "$1", "pod", "(.+)-[0-9]+")) > 0.05
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A disk of KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} takes {{ $value | humanizeDuration }} to store a write: look at the storage"
          description: "Run: kubectl kv top --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook_url: https://github.com/ringkv/ringkv/blob/main/docs/operate/runbook.md#ringkvdiskslow
      - alert: RingkvCertificateEnds
        expr: min by (namespace, kvcluster, use) (label_replace(ringkv_certificate_expiry_seconds, "kvcluster", "$1", "pod", "(.+)-[0-9]+")) < 7 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The certificate for {{ $labels.use }} of KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} ends in {{ $value | humanizeDuration }}: renew its Secret"
          description: "Run: kubectl kv doctor --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook_url: https://github.com/ringkv/ringkv/blob/main/docs/operate/runbook.md#ringkvcertificateends
      - alert: RingkvNotBackedUp
        expr: |-
          max by (kvcluster_namespace, kvcluster) (ringkv_kvcluster_condition{condition="BackedUp"}) < 1
          unless max by (kvcluster_namespace, kvcluster) (ringkv_kvcluster_nodes) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "KVCluster {{ $labels.kvcluster_namespace }}/{{ $labels.kvcluster }} could not be restored as its spec.backup asks"
          description: "Run: kubectl kv backup ls --namespace {{ $labels.kvcluster_namespace }} --cluster {{ $labels.kvcluster }}"
          runbook_url: https://github.com/ringkv/ringkv/blob/main/docs/operate/runbook.md#ringkvnotbackedup
      # The chart puts its values newestHours for 26, and verifiedDays for the 9 below.
      - alert: RingkvBackupTooOld
        expr: time() - max by (namespace, kvcluster) (label_replace(ringkv_backup_restorable_timestamp_seconds, "kvcluster", "$1", "pod", "(.+)-[0-9]+")) > 26 * 3600
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "What was written to KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} in the last {{ $value | humanizeDuration }} is in no backup: make one"
          description: "Run: kubectl kv backup now --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook_url: https://github.com/ringkv/ringkv/blob/main/docs/operate/runbook.md#ringkvbackuptooold
      # Without a restorable time RingkvBackupTooOld has nothing to compare, and stays silent.
      - alert: RingkvBackupsUnreadable
        expr: |-
          max by (namespace, kvcluster) (label_replace(ringkv_backups_enabled, "kvcluster", "$1", "pod", "(.+)-[0-9]+")) == 1
          unless max by (namespace, kvcluster) (label_replace(ringkv_backup_restorable_timestamp_seconds, "kvcluster", "$1", "pod", "(.+)-[0-9]+"))
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} cannot read its backup location and makes no backups: check the bucket"
          description: "Run: kubectl kv backup ls --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook_url: https://github.com/ringkv/ringkv/blob/main/docs/operate/runbook.md#ringkvbackupsunreadable
      - alert: RingkvBackupNotVerified
        expr: time() - (max by (namespace, kvcluster) (label_replace(ringkv_backup_last_verified_timestamp_seconds, "kvcluster", "$1", "pod", "(.+)-[0-9]+")) > 0) > 9 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No backup of KVCluster {{ $labels.namespace }}/{{ $labels.kvcluster }} was read back for {{ $value | humanizeDuration }}: verify the newest"
          description: "Run: kubectl kv backup verify --namespace {{ $labels.namespace }} --cluster {{ $labels.kvcluster }}"
          runbook_url: https://github.com/ringkv/ringkv/blob/main/docs/operate/runbook.md#ringkvbackupnotverified
      # Nodes are there, and no operator tells of their KVClusters.
      - alert: RingkvOperatorAway
        expr: count(ringkv_map_epoch{container!=""}) > 0 unless on () count(ringkv_kvcluster_condition)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Nobody looks after the KVClusters: start the operator, or have Prometheus read its metrics"
          description: "Run: kubectl get pods --all-namespaces --selector app.kubernetes.io/name=ringkv,app.kubernetes.io/component=manager"
          runbook_url: https://github.com/ringkv/ringkv/blob/main/docs/operate/runbook.md#ringkvoperatoraway
