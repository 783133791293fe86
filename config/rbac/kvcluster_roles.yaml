# Adds KVClusters, KVUsers and KVBackups to the built-in edit and view roles.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: ringkv-edit
  labels:
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
  - apiGroups: [ringkv.dev]
    resources: [kvclusters, kvclusters/scale, kvusers, kvbackups]
    verbs: [create, delete, deletecollection, get, list, patch, update, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: ringkv-view
  labels:
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    servicebinding.io/controller: "true"
rules:
  - apiGroups: [ringkv.dev]
    resources: [kvclusters, kvclusters/status, kvclusters/scale, kvusers, kvusers/status, kvbackups, kvbackups/status]
    verbs: [get, list, watch]
---
# Lets all users read the operator's lease, so that kubectl kv can report when the operator is down.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: ringkv-lease-viewer
  namespace: system
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [ringkv-operator.ringkv.dev]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ringkv-lease-viewer
  namespace: system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: ringkv-lease-viewer
subjects:
  - apiGroup: rbac.authorization.k8s.io
    kind: Group
    name: system:authenticated
