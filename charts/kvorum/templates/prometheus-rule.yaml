{{- if (.Values.prometheusRule).enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "kvorum.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
    {{- with .Values.prometheusRule.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  groups:
    - name: kvorum
      rules:
        # A CA rotation may delay a renewal until 30 days before expiry.
        - alert: KvorumCertificateExpiresSoon
          expr: kvorum_cluster_certificate_expiry_timestamp_seconds - time() < 28 * 86400
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: A certificate of EtcdCluster {{`{{ $labels.cluster }}`}} expires within 28 days.
            description: The certificate was not renewed in time. Check that the cluster is not paused, and read its conditions. If you provide the certificate or the CA, renew it.
{{- end }}
