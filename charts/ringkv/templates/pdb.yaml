{{- if and .Values.podDisruptionBudget (gt (int .Values.replicas) 1) }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "ringkv.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "ringkv.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  # An operator pod that fails to start must not block a node drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "ringkv.selectorLabels" . | nindent 6 }}
{{- end }}
