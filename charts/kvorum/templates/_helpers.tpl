{{- define "kvorum.fullname" -}}
{{- if contains .Chart.Name .Release.Name -}}
{{- .Release.Name | trunc 50 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name .Chart.Name | trunc 50 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}

{{- define "kvorum.selector" -}}
app.kubernetes.io/name: kvorum-operator
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{/* A version as a label value. Flux appends build metadata, as in 0.1.0+abc123. */}}
{{- define "kvorum.labelValue" -}}
{{- replace "+" "_" . | trunc 63 | trimAll "-_." | quote -}}
{{- end -}}

{{/* A value as text. Helm reads digits as a number, and prints a large one from a values file with an exponent. */}}
{{- define "kvorum.text" -}}
{{- if kindIs "string" . -}}
{{- . -}}
{{- else if not (kindIs "invalid" .) -}}
{{- toJson . -}}
{{- end -}}
{{- end -}}

{{/* Labels, annotations or a selector as YAML. Kubernetes accepts only strings as their values. */}}
{{- define "kvorum.textMap" -}}
{{- $texts := dict -}}
{{- range $key, $value := . -}}
{{- $_ := set $texts $key (include "kvorum.text" $value) -}}
{{- end -}}
{{- toYaml $texts -}}
{{- end -}}

{{/* Not empty if the operator watches all namespaces. A literal empty list means all; null or a missing key never does. */}}
{{- define "kvorum.watchesAll" -}}
{{- if or .Values.watchAllNamespaces (and (kindIs "slice" .Values.watchNamespaces) (empty .Values.watchNamespaces)) -}}
true
{{- end -}}
{{- end -}}

{{- define "kvorum.labels" -}}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | include "kvorum.labelValue" }}
{{ include "kvorum.selector" . }}
app.kubernetes.io/version: {{ include "kvorum.labelValue" .Chart.AppVersion }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{/* commonLabels as JSON. Fails if one of them would replace a label of the chart. */}}
{{- define "kvorum.commonLabels" -}}
{{- $labels := dict -}}
{{- $own := include "kvorum.labels" . | fromYaml -}}
{{- range $key, $value := .Values.commonLabels -}}
{{- if hasKey $own $key -}}
{{- fail (printf "the chart sets the label %s itself: remove it from commonLabels" $key) -}}
{{- end -}}
{{- $_ := set $labels $key $value -}}
{{- end -}}
{{- toJson $labels -}}
{{- end -}}

{{/*
The labels and annotations of an object. Takes a dict with the root context, and optionally the object's own labels and
annotations, which take precedence over the common ones.
*/}}
{{- define "kvorum.metadata" -}}
{{- $common := include "kvorum.commonLabels" .root | fromJson -}}
labels:
  {{- mergeOverwrite $common (include "kvorum.labels" .root | fromYaml) (.labels | default dict) | include "kvorum.textMap" | nindent 2 }}
{{- with mergeOverwrite (dict) (.root.Values.commonAnnotations | default dict) (.annotations | default dict) }}
annotations:
  {{- include "kvorum.textMap" . | nindent 2 }}
{{- end }}
{{- end -}}

{{- define "kvorum.serviceAccount" -}}
{{- default (include "kvorum.fullname" .) .Values.serviceAccount.name -}}
{{- end -}}

{{- define "kvorum.image" -}}
{{- if .Values.image.digest -}}
{{- printf "%s@%s" .Values.image.repository .Values.image.digest -}}
{{- else -}}
{{- printf "%s:%s" .Values.image.repository (include "kvorum.text" .Values.image.tag | default .Chart.AppVersion) -}}
{{- end -}}
{{- end -}}

{{/* The operator's permissions in a watched namespace. */}}
{{- define "kvorum.rules" -}}
# Only the permissions that the operator uses. test/simulation/operator/controllers/permissions.test.ts checks this.
# Read
- apiGroups: [kvorum.io]
  resources: [etcdclusters, etcdbackups, etcdbackupschedules, etcdbackupstores, etcdrestores, etcdusers]
  verbs: [list, watch]
- apiGroups: [""]
  resources: [pods, persistentvolumeclaims, limitranges]
  verbs: [list, watch]
# Create missing objects. get lets the operator check the owner of an existing object with the same name.
# An adoption sets owner references, for which the admission plugin OwnerReferencesPermissionEnforcement requires delete.
- apiGroups: [""]
  resources: [services, serviceaccounts, configmaps]
  verbs: [get, list, watch, create, patch, delete]
# The clusters' TLS certificates. The operator selects them by label, but RBAC cannot restrict access by label.
- apiGroups: [""]
  resources: [secrets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [apps]
  resources: [deployments]
  verbs: [get, create, patch, delete]
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [batch]
  resources: [jobs]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [kvorum.io]
  resources: [etcdclusters]
  verbs: [get, create, patch]
- apiGroups: [kvorum.io]
  resources: [etcdbackups]
  verbs: [get, create, patch, delete]
# Update
- apiGroups: [kvorum.io]
  resources: [etcdusers]
  verbs: [patch]
- apiGroups: [kvorum.io]
  resources: [etcdclusters/status, etcdbackups/status, etcdbackupschedules/status, etcdbackupstores/status, etcdrestores/status, etcdusers/status]
  verbs: [patch]
- apiGroups: [kvorum.io]
  resources: [etcdclusters/finalizers, etcdbackups/finalizers, etcdbackupschedules/finalizers, etcdrestores/finalizers, etcdusers/finalizers]
  verbs: [update]
- apiGroups: [""]
  resources: [pods/eviction]
  verbs: [create]
# A pod that cannot start is deleted when its disruption budget refuses the eviction.
# create is used only for a dry run of the new pod before a restart.
- apiGroups: [""]
  resources: [pods]
  verbs: [create, patch, delete]
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get, create, patch, delete]
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [list, create, patch]
{{- end -}}

{{/*
Not empty if the operator may read Nodes and PersistentVolumes. Unless rbac.readNodes decides, that is so if the release
has ClusterRoles anyway. A user who may create none can then still install and upgrade it.
*/}}
{{- define "kvorum.readsNodes" -}}
{{- if kindIs "bool" .Values.rbac.readNodes -}}
{{- if .Values.rbac.readNodes }}true{{ end -}}
{{- else if or .Values.rbac.aggregate (include "kvorum.watchesAll" .) -}}
true
{{- end -}}
{{- end -}}

{{/* The operator's optional permissions outside namespaces. list finds a Node by its hostname label. */}}
{{- define "kvorum.nodeRules" -}}
- apiGroups: [""]
  resources: [nodes]
  verbs: [get, list]
- apiGroups: [""]
  resources: [persistentvolumes]
  verbs: [get]
{{- end -}}

{{- define "kvorum.allRules" -}}
{{ include "kvorum.rules" . }}
{{- if .Values.certManager.enabled }}
- apiGroups: [cert-manager.io]
  resources: [certificates]
  verbs: [get, create, patch, delete]
{{- end }}
{{- end -}}

{{/*
Not empty if the chart creates the objects of one of the Prometheus Operator's kinds. Takes a dict with the root context,
the kind and its values. Unless `enabled` decides, that is so if Kubernetes has the kind.
*/}}
{{- define "kvorum.monitors" -}}
{{- if kindIs "bool" .values.enabled -}}
{{- if .values.enabled }}true{{ end -}}
{{- else if .root.Capabilities.APIVersions.Has (printf "monitoring.coreos.com/v1/%s" .kind) -}}
true
{{- end -}}
{{- end -}}

{{- define "kvorum.hasPodMonitors" -}}
{{- include "kvorum.monitors" (dict "root" . "kind" "PodMonitor" "values" .Values.podMonitor) -}}
{{- end -}}

{{- define "kvorum.hasRules" -}}
{{- include "kvorum.monitors" (dict "root" . "kind" "PrometheusRule" "values" .Values.prometheusRule) -}}
{{- end -}}

{{/*
The labels by which Prometheus selects an object, as JSON. Takes a dict with the root context, the object's values and
the name of the selector in a Prometheus. Without labels in the values, they come from the existing Prometheus objects,
because kube-prometheus-stack ignores whatever lacks its label. A user who may create no ClusterRole may not list those
either, and objects that were enabled explicitly keep the labels that they have.
*/}}
{{- define "kvorum.selectedLabels" -}}
{{- $labels := deepCopy (.values.labels | default dict) -}}
{{- $mayList := and .root.Values.rbac.create .root.Values.rbac.aggregate -}}
{{- $isDetected := and (empty $labels) (not (kindIs "bool" .values.enabled)) -}}
{{- if and $isDetected $mayList (.root.Capabilities.APIVersions.Has "monitoring.coreos.com/v1/Prometheus") -}}
{{- range (lookup "monitoring.coreos.com/v1" "Prometheus" "" "").items -}}
{{- $_ := merge $labels (dig "spec" $.selector "matchLabels" dict .) -}}
{{- end -}}
{{- end -}}
{{- toJson $labels -}}
{{- end -}}
