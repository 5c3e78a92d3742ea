{{- /* Only an explicit false turns the guard off. */}}
{{- $isGuarded := and (ne (toString .Values.guardNamespaces) "false") (not (include "kvorum.watchesAll" .)) }}
{{- if and $isGuarded .Release.IsUpgrade (.Capabilities.APIVersions.Has "kvorum.io/v1alpha1/EtcdCluster") }}
{{- range (lookup "kvorum.io/v1alpha1" "EtcdCluster" "" "").items }}
{{- if not (has .metadata.namespace $.Values.watchNamespaces) }}
{{- fail (printf "the operator would not watch EtcdCluster %s/%s: add its namespace to watchNamespaces, or set watchAllNamespaces" .metadata.namespace .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and $isGuarded (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
{{- $name := printf "%s.%s" (include "kvorum.fullname" .) .Release.Namespace }}
{{- $release := printf "Helm release %s in namespace %s" .Release.Name .Release.Namespace }}
---
# The operator cannot see objects in unwatched namespaces, so it cannot report in their status that it ignores them.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: unwatched.{{ $name }}
  {{- include "kvorum.metadata" (dict "root" $) | nindent 2 }}
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - apiGroups: [kvorum.io]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: ["*"]
  validations:
    - expression: {{ printf "request.namespace in %s" (toJson .Values.watchNamespaces) | quote }}
      messageExpression: >-
        'the Kvorum operator does not watch namespace ' + request.namespace + ': add it to watchNamespaces of {{ $release }}'
---
# Deleting a namespace deletes the operator's Role in it. The operator could then never remove its finalizers.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: watched.{{ $name }}
  {{- include "kvorum.metadata" (dict "root" $) | nindent 2 }}
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [DELETE]
        resources: [namespaces]
        resourceNames: {{ toJson .Values.watchNamespaces }}
  validations:
    - expression: "false"
      message: >-
        the Kvorum operator watches this namespace: first delete the Kvorum objects in it (see docs/operator/install.md#removing-a-namespace),
        then remove it from watchNamespaces of {{ $release }}
{{- range $policy, $action := dict "unwatched" "Warn" "watched" "Deny" }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}.{{ $name }}
  {{- include "kvorum.metadata" (dict "root" $) | nindent 2 }}
spec:
  policyName: {{ $policy }}.{{ $name }}
  validationActions: [{{ $action }}]
{{- end }}
{{- end }}
