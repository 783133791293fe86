# Permissions for leader election among the operator pods.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: ringkv-leader-election
  namespace: system
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [ringkv-operator.ringkv.dev]
    verbs: [get, update, patch]
  - apiGroups: ["", events.k8s.io]
    resources: [events]
    verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ringkv-leader-election
  namespace: system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: ringkv-leader-election
subjects:
  - kind: ServiceAccount
    name: ringkv-manager
    namespace: system
