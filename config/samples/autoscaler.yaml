# Scales the KVCluster demo between 3 and 12 nodes by CPU usage. The KVCluster needs a CPU request, and
# nodesMultipleOf set to the number of zones: see docs/operate/scale.md.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: demo
spec:
  scaleTargetRef:
    apiVersion: ringkv.dev/v1alpha1
    kind: KVCluster
    name: demo
  minReplicas: 3 # at least the replication factor
  maxReplicas: 12
  metrics:
    - type: ContainerResource # ignores sidecars
      containerResource:
        name: cpu
        container: kvnode
        target:
          type: Utilization
          averageUtilization: 60
  behavior: # every step moves data, which itself uses CPU
    scaleUp:
      stabilizationWindowSeconds: 300
      policies: [{type: Pods, value: 3, periodSeconds: 900}]
    scaleDown:
      stabilizationWindowSeconds: 3600
      policies: [{type: Pods, value: 3, periodSeconds: 1800}]
