{{- /*
The rules are in files/role.yaml, which `make generate` generates from the markers in the operator's code.
*/ -}}
{{- $role := .Files.Get "files/role.yaml" | fromYaml -}}
{{- $clusterScoped := splitList " " (include "ringkv.clusterScoped" .) -}}
{{- $inNamespaces := list -}}
{{- $clusterWide := list -}}
{{- range $role.rules }}
{{- if and (has "secrets" .resources) (not $.Values.manageSecrets) }}
{{- $_ := set . "verbs" (list "get") }}
{{- end }}
{{- if has "persistentvolumes" .resources }}
{{- /* An operator for some namespaces may not change the volumes of others. It asks an administrator instead. */}}
{{- $clusterWide = append $clusterWide (merge (dict "verbs" (list "get")) .) }}
{{- else if has (first .resources) $clusterScoped }}
{{- $clusterWide = append $clusterWide . }}
{{- else }}
{{- $inNamespaces = append $inNamespaces . }}
{{- end }}
{{- end }}
{{- $name := include "ringkv.fullname" . }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}
  labels:
    {{- include "ringkv.labels" . | nindent 4 }}
rules:
  {{- toYaml (.Values.namespaces | empty | ternary $role.rules $clusterWide) | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "ringkv.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ include "ringkv.serviceAccountName" . }}
    namespace: {{ .Release.Namespace }}
{{- range .Values.namespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ . }}
  labels:
    {{- include "ringkv.labels" $ | nindent 4 }}
rules:
  {{- toYaml $inNamespaces | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ . }}
  labels:
    {{- include "ringkv.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ include "ringkv.serviceAccountName" $ }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
---
# Permissions for leader election among the operator pods.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-leader-election
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "ringkv.labels" . | nindent 4 }}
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
  name: {{ $name }}-leader-election
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "ringkv.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}-leader-election
subjects:
  - kind: ServiceAccount
    name: {{ include "ringkv.serviceAccountName" . }}
    namespace: {{ .Release.Namespace }}
---
# Lets all users read the operator's lease, so that kubectl kv can report when the operator is down.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-lease-viewer
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "ringkv.labels" . | nindent 4 }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [ringkv-operator.ringkv.dev]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-lease-viewer
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "ringkv.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}-lease-viewer
subjects:
  - apiGroup: rbac.authorization.k8s.io
    kind: Group
    name: system:authenticated
{{- if .Values.aggregateRoles }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-edit
  labels:
    {{- include "ringkv.labels" . | nindent 4 }}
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
  name: {{ $name }}-view
  labels:
    {{- include "ringkv.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    servicebinding.io/controller: "true"
rules:
  - apiGroups: [ringkv.dev]
    resources: [kvclusters, kvclusters/status, kvclusters/scale, kvusers, kvusers/status, kvbackups, kvbackups/status]
    verbs: [get, list, watch]
{{- end }}
{{- if .Values.metrics.secure }}
---
# Lets the operator authenticate and authorize requests for its metrics.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-metrics-auth
  labels:
    {{- include "ringkv.labels" . | nindent 4 }}
rules:
  - apiGroups: [authentication.k8s.io]
    resources: [tokenreviews]
    verbs: [create]
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}-metrics-auth
  labels:
    {{- include "ringkv.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $name }}-metrics-auth
subjects:
  - kind: ServiceAccount
    name: {{ include "ringkv.serviceAccountName" . }}
    namespace: {{ .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-metrics-reader
  labels:
    {{- include "ringkv.labels" . | nindent 4 }}
rules:
  - nonResourceURLs: [/metrics]
    verbs: [get]
{{- end }}
