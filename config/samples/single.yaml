# A single node for development. Its data is durable, but unavailable while the pod restarts.
apiVersion: ringkv.dev/v1alpha1
kind: KVCluster
metadata:
  name: single
spec:
  nodes: 1
  replicationFactor: 1
  storage:
    size: 256Mi
    whenDeleted: Delete
