{{- if .Values.grafanaDashboard.enabled }}
{{- $values := .Values.grafanaDashboard }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "kvorum.fullname" . }}-dashboard
  namespace: {{ $values.namespace | default .Release.Namespace | quote }}
  {{- $labels := merge (dict) ($values.labels | default dict) (dict "grafana_dashboard" "1") }}
  {{- include "kvorum.metadata" (dict "root" $ "labels" $labels "annotations" $values.annotations) | nindent 2 }}
data:
  kvorum.json: |
    {{- .Files.Get "files/dashboard.json" | trim | nindent 4 }}
{{- end }}
