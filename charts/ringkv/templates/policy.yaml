{{- if and .Values.admissionPolicy (.Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1/ValidatingAdmissionPolicy") }}
{{- /* The rules are in files/policy. This template adds the operator's ServiceAccount and namespaces. */ -}}
{{- range $policy := list "statefulsets" "data" }}
{{- $name := printf "%s-%s" (include "ringkv.fullname" $) $policy }}
{{- $spec := ($.Files.Get (printf "files/policy/%s.yaml" $policy) | fromYaml).spec }}
{{- range $spec.variables }}
{{- if eq .name "byOperator" }}
{{- $_ := set . "expression" (printf "request.userInfo.username == 'system:serviceaccount:%s:%s'" $.Release.Namespace (include "ringkv.serviceAccountName" $)) }}
{{- end }}
{{- end }}
{{- with $.Values.namespaces }}
{{- $in := dict "key" "kubernetes.io/metadata.name" "operator" "In" "values" . }}
{{- $_ := set $spec.matchConstraints "namespaceSelector" (dict "matchExpressions" (list $in)) }}
{{- end }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "ringkv.labels" $ | nindent 4 }}
spec:
  {{- toYaml $spec | nindent 2 }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "ringkv.labels" $ | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- end }}
{{- end }}
