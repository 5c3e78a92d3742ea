{{- /* matchConstraints is atomic, so its defaults are written out. Otherwise Argo CD would see them as drift. */}}
{{- /* Only an explicit false turns the guard off. */}}
{{- $isGuarded := ne (toString .Values.guardNamespaces) "false" }}
{{- $hasList := not (include "kvorum.watchesAll" .) }}
{{- if and $isGuarded $hasList .Release.IsUpgrade (.Capabilities.APIVersions.Has "kvorum.io/v1alpha1/EtcdCluster") }}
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
# Deleting a namespace deletes the PVCs in it, whatever the deletionPolicy. The API server evaluates this policy once
# for each EtcdCluster in the namespace.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: clusters.{{ $name }}
  {{- include "kvorum.metadata" (dict "root" $) | nindent 2 }}
spec:
  failurePolicy: Ignore
  paramKind:
    apiVersion: kvorum.io/v1alpha1
    kind: EtcdCluster
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [DELETE]
        resources: [namespaces]
        scope: "*"
  validations:
    {{- /* A listed namespace has a policy of its own, whose message has the further steps. */}}
    - expression: {{ ternary (printf "request.name in %s" (toJson .Values.watchNamespaces)) "false" $hasList | quote }}
      messageExpression: >-
        'deleting this namespace would delete the data of EtcdCluster ' + params.metadata.name +
        ' without a final backup: delete that EtcdCluster first (see docs/operator/install.md#removing-a-namespace)'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: clusters.{{ $name }}
  {{- include "kvorum.metadata" (dict "root" $) | nindent 2 }}
spec:
  policyName: clusters.{{ $name }}
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
  validationActions: [Deny]
{{- if $hasList }}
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
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [kvorum.io]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: ["*"]
        scope: "*"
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
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [DELETE]
        resources: [namespaces]
        scope: "*"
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
{{- end }}
