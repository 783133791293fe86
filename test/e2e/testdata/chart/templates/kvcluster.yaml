apiVersion: ringkv.dev/v1alpha1
kind: KVCluster
metadata:
  name: {{ .Release.Name }}
spec:
  nodes: 1
  replicationFactor: 1
  storage:
    whenDeleted: Delete
  placement:
    nodeSelector:
      kubernetes.io/os: {{ .Values.os }}
