{{- if and .Values.admissionPolicy (.Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1/ValidatingAdmissionPolicy") }}
{{- /* The rules are in files/policy.yaml. This template adds the operator's ServiceAccount and namespaces. */ -}}
{{- $name := printf "%s-statefulsets" (include "ringkv.fullname" .) }}
{{- $spec := (.Files.Get "files/policy.yaml" | fromYaml).spec }}
{{- range $spec.variables }}
{{- if eq .name "byOperator" }}
{{- $_ := set . "expression" (printf "request.userInfo.username == 'system:serviceaccount:%s:%s'" $.Release.Namespace (include "ringkv.serviceAccountName" $)) }}
{{- end }}
{{- end }}
{{- with .Values.namespaces }}
{{- $in := dict "key" "kubernetes.io/metadata.name" "operator" "In" "values" . }}
{{- $_ := set $spec.matchConstraints "namespaceSelector" (dict "matchExpressions" (list $in)) }}
{{- end -}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "ringkv.labels" . | nindent 4 }}
spec:
  {{- toYaml $spec | nindent 2 }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "ringkv.labels" . | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- end }}
