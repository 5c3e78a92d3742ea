{{- $openShift := or .Values.openShift (.Capabilities.APIVersions.Has "security.openshift.io/v1") -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "kvorum.fullname" . }}
  namespace: {{ .Release.Namespace }}
  {{- include "kvorum.metadata" (dict "root" $) | nindent 2 }}
spec:
  replicas: {{ .Values.replicas }}
  {{- if not .Values.leaderElection }}
  # Without leader election, two operator pods must never run at the same time.
  strategy:
    type: Recreate
  {{- end }}
  selector:
    matchLabels:
      {{- include "kvorum.selector" . | nindent 6 }}
  template:
    metadata:
      {{- /* Without this annotation, the emptyDir would keep the cluster autoscaler from removing the node. */}}
      {{- $annotations := mergeOverwrite (dict "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes" "tmp") (.Values.podAnnotations | default dict) }}
      {{- include "kvorum.metadata" (dict "root" $ "labels" .Values.podLabels "annotations" $annotations) | nindent 6 }}
    spec:
      serviceAccountName: {{ include "kvorum.serviceAccount" . }}
      terminationGracePeriodSeconds: 40
      securityContext:
        runAsNonRoot: true
        {{- $ids := .Values.podSecurityContext | default dict }}
        {{- $user := $ids.runAsUser | default 65532 }}
        {{- range $field, $id := merge (dict) $ids (ternary (dict) (dict "runAsUser" $user "runAsGroup" $user) (eq (toString $openShift) "true")) }}
        {{ $field }}: {{ int64 $id }}
        {{- end }}
        seccompProfile:
          type: RuntimeDefault
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      containers:
        - name: operator
          image: {{ include "kvorum.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/kvorum/dist/bin/kvorum-operator, run]
          args:
            - --image={{ include "kvorum.image" . }}
            - --leader-elect={{ .Values.leaderElection }}
            - --concurrency={{ .Values.concurrency }}
            - --log-level={{ .Values.logLevel }}
            {{- /* The flag is omitted for the default domain, because it would override a variable in extraEnv. */}}
            {{- if and .Values.clusterDomain (ne .Values.clusterDomain "cluster.local") }}
            - --cluster-domain={{ .Values.clusterDomain }}
            {{- end }}
            {{- if $openShift }}
            - --assigned-user-ids=true
            {{- end }}
            {{- if not (include "kvorum.watchesAll" .) }}
            - --watch-namespaces={{ join "," .Values.watchNamespaces | required "no namespace to watch: list one in watchNamespaces, or set watchAllNamespaces" }}
            {{- end }}
            {{- with .Values.commonLabels }}
            - {{ printf "--own-labels=%s" (toJson .) | quote }}
            {{- end }}
            {{- with .Values.commonAnnotations }}
            {{- /* Kubernetes would expand $(NAME) in an argument, and turns $$ into $. */}}
            - {{ printf "--own-annotations=%s" (toJson .) | replace "$" "$$" | quote }}
            {{- end }}
            {{- with .Values.extraArgs }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with .Values.extraEnv }}
          env:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - name: metrics
              containerPort: 8080
            - name: health
              containerPort: 8081
          livenessProbe:
            httpGet:
              path: /healthz
              port: health
            periodSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: health
            periodSeconds: 5
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: tmp
          emptyDir: {}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- include "kvorum.textMap" . | nindent 8 }}
      {{- end }}
      {{- /* Leave a failed node after 15 s instead of five minutes. That is safe only with leader election, because the old pod may still run. */}}
      {{- $tolerations := .Values.tolerations | default list }}
      {{- range $taint := ternary (list "node.kubernetes.io/not-ready" "node.kubernetes.io/unreachable") (list) (not (not .Values.leaderElection)) }}
      {{- $isTolerated := false }}
      {{- range $.Values.tolerations }}
      {{- $isTolerated = or $isTolerated (and (eq (.key | default $taint) $taint) (eq (.effect | default "NoExecute") "NoExecute")) }}
      {{- end }}
      {{- if not $isTolerated }}
      {{- $tolerations = append $tolerations (dict "key" $taint "operator" "Exists" "effect" "NoExecute" "tolerationSeconds" 15) }}
      {{- end }}
      {{- end }}
      {{- with $tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- $affinity := deepCopy (.Values.affinity | default dict) }}
      {{- if and (gt (int .Values.replicas) 1) (not (hasKey $affinity "podAntiAffinity")) }}
      {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "kvorum.selector" . | fromYaml)) }}
      {{- $_ := set $affinity "podAntiAffinity" (dict "preferredDuringSchedulingIgnoredDuringExecution" (list (dict "weight" 100 "podAffinityTerm" $term))) }}
      {{- end }}
      {{- with $affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
