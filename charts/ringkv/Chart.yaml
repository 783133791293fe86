apiVersion: v2
name: ringkv
description: Kubernetes operator for ringkv, a Redis-compatible, Raft-replicated key-value store
type: application
version: 0.6.0
# The image tag. It must match config/default and the manager's default image.
appVersion: "0.6.0"
kubeVersion: ">=1.29.0-0"
keywords: [key-value, redis, raft, operator]
annotations:
  artifacthub.io/category: database
  artifacthub.io/license: Apache-2.0
  artifacthub.io/operator: "true"
  artifacthub.io/crds: |
    - {kind: KVCluster, version: v1alpha1, name: kvclusters.ringkv.dev, displayName: Cluster, description: A replicated key-value store}
    - {kind: KVUser, version: v1alpha1, name: kvusers.ringkv.dev, displayName: User, description: An ACL user of a cluster}
    - {kind: KVBackup, version: v1alpha1, name: kvbackups.ringkv.dev, displayName: Backup, description: A backup of a cluster}
  artifacthub.io/crdsExamples: |
    - apiVersion: ringkv.dev/v1alpha1
      kind: KVCluster
      metadata: {name: demo}
      spec: {nodes: 3}
