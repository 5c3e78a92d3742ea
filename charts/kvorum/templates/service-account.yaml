{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "kvorum.serviceAccount" . }}
  namespace: {{ .Release.Namespace }}
  {{- include "kvorum.metadata" (dict "root" $ "annotations" .Values.serviceAccount.annotations) | nindent 2 }}
{{- end }}
