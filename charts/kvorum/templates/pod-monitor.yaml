{{- if include "kvorum.hasPodMonitors" . }}
{{- $labels := include "kvorum.selectedLabels" (dict "root" $ "values" .Values.podMonitor "selector" "podMonitorSelector") | fromJson }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "kvorum.fullname" . }}
  namespace: {{ .Release.Namespace }}
  {{- include "kvorum.metadata" (dict "root" $ "labels" $labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "kvorum.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ .Values.podMonitor.interval }}
      # The label `namespace` of kvorum_cluster_* names the cluster's namespace, not the operator's.
      honorLabels: true
---
# The members of all clusters.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "kvorum.fullname" . }}-members
  namespace: {{ .Release.Namespace }}
  {{- include "kvorum.metadata" (dict "root" $ "labels" $labels) | nindent 2 }}
spec:
  namespaceSelector:
    {{- if not (include "kvorum.watchesAll" .) }}
    matchNames:
      {{- toYaml .Values.watchNamespaces | nindent 6 }}
    {{- else }}
    any: true
    {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/name: kvorum
      app.kubernetes.io/component: member
  podMetricsEndpoints:
    - port: metrics
      interval: {{ .Values.podMonitor.interval }}
      # etcd's mixin selects jobs whose name contains "etcd", and treats each job as one cluster.
      relabelings:
        - action: replace
          sourceLabels: [__meta_kubernetes_namespace, __meta_kubernetes_pod_label_kvorum_io_cluster]
          separator: /
          targetLabel: job
          replacement: etcd/$1
{{- end }}
