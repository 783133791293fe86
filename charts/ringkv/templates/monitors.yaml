{{- if .Values.monitors.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "ringkv.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "ringkv.labels" . | nindent 4 }}
    {{- with .Values.monitors.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "ringkv.selectorLabels" . | nindent 6 }}
  endpoints:
    - port: metrics
      {{- with .Values.monitors.interval }}
      interval: {{ . }}
      {{- end }}
      {{- if .Values.metrics.secure }}
      scheme: https
      bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
      tlsConfig:
        insecureSkipVerify: true # the operator uses a self-signed certificate
      {{- end }}
---
# Scrapes the nodes of all KVClusters.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "ringkv.fullname" . }}-nodes
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "ringkv.labels" . | nindent 4 }}
    {{- with .Values.monitors.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  jobLabel: app.kubernetes.io/name
  namespaceSelector:
    {{- if .Values.namespaces }}
    matchNames:
      {{- toYaml .Values.namespaces | nindent 6 }}
    {{- else }}
    any: true
    {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/name: ringkv
      app.kubernetes.io/component: node
  podMetricsEndpoints:
    - port: metrics
      {{- with .Values.monitors.interval }}
      interval: {{ . }}
      {{- end }}
{{- end }}
