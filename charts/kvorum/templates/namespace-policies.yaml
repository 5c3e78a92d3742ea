{{- /* With --reuse-values of an older chart the value is missing. */}}
{{- $isGuarded := and (ne (toString .Values.guardNamespaces) "false") (not (include "kvorum.watchesAll" .)) }}
{{- if and $isGuarded .Release.IsUpgrade (.Capabilities.APIVersions.Has "kvorum.io/v1alpha1/EtcdCluster") }}
{{- range (lookup "kvorum.io/v1alpha1" "EtcdCluster" "" "").items }}
{{- if not (has .metadata.namespace $.Values.watchNamespaces) }}
{{- fail (printf "nobody would look after EtcdCluster %s/%s: add its namespace to watchNamespaces, or set watchAllNamespaces" .metadata.namespace .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and $isGuarded (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
{{- $name := printf "%s.%s" (include "kvorum.fullname" .) .Release.Namespace }}
{{- $release := printf "Helm release %s in namespace %s" .Release.Name .Release.Namespace }}
---
# The operator cannot see an object in another namespace, so it cannot say in its status why nothing happens.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: unwatched.{{ $name }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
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
        'the Kvorum operator does not look after namespace ' + request.namespace + ': add it to watchNamespaces of {{ $release }}'
---
# A namespace takes the operator's Role with it, and would then wait for ever for the operator to take its finalizers away.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: watched.{{ $name }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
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
        the Kvorum operator looks after this namespace: first delete Kvorum's objects in it (docs/operator.md#namespaces),
        then take it out of watchNamespaces of {{ $release }}
{{- range $policy, $action := dict "unwatched" "Warn" "watched" "Deny" }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}.{{ $name }}
  labels:
    {{- include "kvorum.labels" $ | nindent 4 }}
spec:
  policyName: {{ $policy }}.{{ $name }}
  validationActions: [{{ $action }}]
{{- end }}
{{- end }}
