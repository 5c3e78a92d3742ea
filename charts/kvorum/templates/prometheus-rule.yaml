{{- if include "kvorum.hasRules" . }}
{{- $values := .Values.prometheusRule }}
{{- $labels := include "kvorum.selectedLabels" (dict "root" $ "values" $values "selector" "ruleSelector") | fromJson }}
{{- $group := first (.Files.Get "files/alerts.yaml" | fromYaml).groups }}
{{- $disabled := $values.disabled | default list }}
{{- $names := list }}
{{- $rules := list }}
{{- range $group.rules }}
  {{- $names = append $names .alert }}
  {{- if not (has .alert $disabled) }}
    {{- $page := trimPrefix "docs/" .annotations.runbook_url }}
    {{- $_ := set .annotations "runbook_url" (printf "%s/%s" ($values.docsUrl | default "docs" | trimSuffix "/") $page) }}
    {{- if and (eq .alert "KvorumBackupTooOld") $values.maxBackupAgeHours }}
      {{- $_ := set . "expr" (regexReplaceAll "and on .*_backup_due_.*" .expr (printf "> %v * 3600" $values.maxBackupAgeHours)) }}
    {{- end }}
    {{- $_ := set . "labels" (merge (dict) ($values.alertLabels | default dict) .labels) }}
    {{- $rules = append $rules . }}
  {{- end }}
{{- end }}
{{- range $disabled }}
  {{- if not (has . $names) }}
    {{- fail (printf "prometheusRule.disabled names %s, which is not an alert. The alerts are: %s" . (join ", " $names)) }}
  {{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "kvorum.fullname" . }}
  namespace: {{ .Release.Namespace }}
  {{- include "kvorum.metadata" (dict "root" $ "labels" $labels) | nindent 2 }}
spec:
  groups:
    - name: {{ $group.name }}
      rules:
        {{- toYaml $rules | nindent 8 }}
{{- end }}
