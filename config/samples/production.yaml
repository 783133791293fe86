# Six nodes in three zones, with the most common settings. Before you use it, add backups, TLS and
# resources that fit your data: see docs/operate/production.md.
apiVersion: ringkv.dev/v1alpha1
kind: KVCluster
metadata:
  name: orders
spec:
  nodes: 6 # a multiple of the number of zones; five nodes in three zones hold no more than three
  replicationFactor: 3
  reads: Lease
  sync: Always
  compaction:
    operations: 100000
    bytes: 32Mi
  storage:
    size: 3Gi # at least three times the data per node
    whenScaled: Delete
    whenDeleted: Retain
  failover:
    onQuorumLoss: Wait
  rebalance:
    maxConcurrentMoves: 4
    bytesPerSecond: 50Mi
  resources:
    requests:
      cpu: 100m
      memory: 128Mi
    limits:
      memory: 1Gi # data can use three quarters of this
  placement:
    topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule # pods wait until three zones have room; with fewer, remove placement
        minDomains: 3
        labelSelector:
          matchLabels:
            app.kubernetes.io/instance: orders
            app.kubernetes.io/component: node
  service:
    type: ClusterIP
  podLabels:
    team: shop
  access:
    mode: Required
    secretName: orders-access
    metrics: Open
