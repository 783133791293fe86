# Three nodes with three replicas of every key. The operator generates a password and stores it in
# the Secret demo-access. All other fields use their defaults.
apiVersion: ringkv.dev/v1alpha1
kind: KVCluster
metadata:
  name: demo
spec:
  nodes: 3
  replicationFactor: 3
