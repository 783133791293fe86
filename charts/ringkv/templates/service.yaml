# Exposes the operator's metrics, and nothing else.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ringkv.fullname" . }}-metrics
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "ringkv.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "ringkv.selectorLabels" . | nindent 4 }}
  ports:
    - name: metrics
      port: 8080
      targetPort: metrics
