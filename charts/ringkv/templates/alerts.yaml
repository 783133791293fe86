{{- if .Values.alerts.enabled }}
{{- /* The rules are in alerts/ringkv.yaml. This template substitutes the thresholds from the values. */ -}}
{{- $newest := printf "%d * 3600" (int .Values.alerts.newestHours) }}
{{- $verified := printf "%d * 86400" (int .Values.alerts.verifiedDays) }}
{{- $file := .Files.Get "alerts/ringkv.yaml" | replace "26 * 3600" $newest | replace "9 * 86400" $verified | fromYaml }}
{{- $rules := list }}
{{- range (first $file.groups).rules }}
{{- if not (has .alert $.Values.alerts.disabled) }}
{{- if $.Values.alerts.runbookURL }}
{{- $_ := set .annotations "runbook_url" (printf "%s#%s" $.Values.alerts.runbookURL (lower .alert)) }}
{{- end }}
{{- $rules = append $rules . }}
{{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "ringkv.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "ringkv.labels" . | nindent 4 }}
    {{- with .Values.alerts.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  groups:
    - name: ringkv
      rules:
        {{- toYaml $rules | nindent 8 }}
{{- end }}
