{{- if .Values.crds.install }}
# Generated from operator/types by `npm run generate`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
    {{- with omit (.Values.commonAnnotations | default dict) "helm.sh/resource-policy" }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with .Values.commonLabels }}
  labels:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  name: etcdclusters.kvorum.io
spec:
  group: kvorum.io
  scope: Namespaced
  names:
    kind: EtcdCluster
    listKind: EtcdClusterList
    plural: etcdclusters
    singular: etcdcluster
    shortNames:
      - etcd
    categories:
      - kvorum
  versions:
    - name: v1alpha1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          description: EtcdCluster is a cluster of etcd-compatible Kvorum servers.
          required:
            - spec
          properties:
            apiVersion:
              type: string
              description: kvorum.io/v1alpha1.
            kind:
              type: string
              description: The kind of the object.
            metadata:
              type: object
            spec:
              type: object
              properties:
                replicas:
                  type: integer
                  format: int32
                  description: "The number of members, 0 to 7. 0 hibernates the cluster: no pods run, and the data and the cluster ID are kept."
                  default: 3
                  x-kubernetes-validations:
                    - rule: self >= 0 && self <= 7
                      message: "replicas must be 0 to 7: use 1, 3 or 5, or 0 to hibernate the cluster and keep its data"
                version:
                  type: string
                  description: The Kvorum version that the members run, used as the image tag. Defaults to the operator's version.
                  maxLength: 64
                  x-kubernetes-validations:
                    - rule: self.matches('^[0-9]+[.][0-9]+[.][0-9]+(-[0-9A-Za-z.-]+)?$')
                      message: must be a Kvorum version such as 0.2.0; omit it to use the operator's version
                image:
                  type: object
                  description: The members' container image. Defaults to the operator's image.
                  default:
                    pullPolicy: IfNotPresent
                  properties:
                    repository:
                      type: string
                      description: The image repository without a tag, such as registry.example.com/kvorum. Defaults to the operator's repository.
                      minLength: 1
                      maxLength: 255
                      x-kubernetes-validations:
                        - rule: "!self.contains('@') && self.matches('^[a-zA-Z0-9.-]+(:[0-9]+)?(/[a-z0-9._-]+)*$') && !self.matches('^[^/]*:[0-9]+$')"
                          message: "must be a repository without a tag or digest: set the tag in spec.version and the digest in spec.image.digest"
                    digest:
                      type: string
                      description: "The image digest: sha256: followed by 64 hex digits. Takes precedence over the tag."
                      maxLength: 71
                      x-kubernetes-validations:
                        - rule: self.matches('^sha256:[0-9a-f]{64}$')
                          message: "must be sha256: followed by 64 lower-case hex digits, as printed by `docker images --digests`"
                    pullPolicy:
                      type: string
                      description: The image pull policy.
                      enum:
                        - IfNotPresent
                        - Always
                        - Never
                      default: IfNotPresent
                    pullSecrets:
                      type: array
                      description: The Secrets used to pull the image.
                      maxItems: 8
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys:
                        - name
                      items:
                        type: object
                        required:
                          - name
                        properties:
                          name:
                            type: string
                            description: The name of the Secret.
                            minLength: 1
                            maxLength: 253
                storage:
                  type: object
                  description: The persistent volume of each member.
                  default:
                    size: 10Gi
                  properties:
                    size:
                      x-kubernetes-int-or-string: true
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('256Mi'))
                          message: "storage.size must be a quantity of at least 256Mi, such as 10Gi: the WAL alone needs 128Mi"
                      description: "The volume size. You can increase it if the StorageClass allows expansion. A value below the current volume size needs renewal: Automatic."
                      default: 10Gi
                    storageClassName:
                      type: string
                      description: "The StorageClass of the volumes. Defaults to the default StorageClass. A change needs renewal: Automatic."
                      maxLength: 253
                    renewal:
                      type: string
                      description: With Automatic, the operator replaces each volume that has another StorageClass, is too large, cannot be expanded, or is of another generation. It replaces one member at a time, deletes the old PVC, and needs three members. Defaults to Disabled.
                      enum:
                        - Automatic
                        - Disabled
                    generation:
                      type: integer
                      format: int32
                      description: "Increase this number to replace all volumes, for example to move to other zones. An increase needs renewal: Automatic."
                      minimum: 0
                    autoGrow:
                      type: object
                      description: Expands the volumes by half when the database reaches 80% of its quota, and keeps the quota at half of the volume. Each growth restarts the members one at a time. The StorageClass must allow expansion.
                      required:
                        - limit
                      properties:
                        limit:
                          x-kubernetes-int-or-string: true
                          maxLength: 32
                          x-kubernetes-validations:
                            - rule: isQuantity(string(self))
                              message: must be a quantity such as 500m, 2, 512Mi or 10Gi
                          description: The largest size to which the operator expands a volume.
                  x-kubernetes-validations:
                    - rule: "(has(self.renewal) && self.renewal == 'Automatic') || (has(oldSelf.renewal) && oldSelf.renewal == 'Automatic') || (has(self.storageClassName) ? self.storageClassName : '') == (has(oldSelf.storageClassName) ? oldSelf.storageClassName : '')"
                      message: "storage.storageClassName is immutable: revert the change, or set storage.renewal to Automatic to replace the volumes"
                      fieldPath: .storageClassName
                    - rule: "(has(self.renewal) && self.renewal == 'Automatic') || !has(self.generation) || self.generation <= (has(oldSelf.generation) ? oldSelf.generation : 0)"
                      message: "a higher storage.generation replaces all volumes: set storage.renewal to Automatic to allow that"
                      fieldPath: .generation
                server:
                  type: object
                  description: Server settings.
                  default:
                    heartbeatInterval: 100ms
                    electionTimeout: 1s
                  properties:
                    compatibility:
                      type: string
                      enum:
                        - v3.6
                        - v3.7
                      description: The etcd version that the members are compatible with. If unset, a new cluster uses 3.7 and an existing cluster keeps its version.
                    quotaBackendBytes:
                      x-kubernetes-int-or-string: true
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: isQuantity(string(self))
                          message: must be a quantity such as 500m, 2, 512Mi or 10Gi
                      description: The database size at which the cluster rejects writes. It must be at most half of storage.size, because a member that installs a snapshot briefly holds two copies of the data. Defaults to half of storage.size, up to 8Gi.
                    autoCompaction:
                      type: object
                      description: Automatic compaction of the key history. If unset, a new cluster keeps an hour. status.settings shows the result.
                      required:
                        - retention
                      properties:
                        mode:
                          type: string
                          description: Whether retention is a duration (Periodic) or a number of revisions (Revision).
                          enum:
                            - Periodic
                            - Revision
                          default: Periodic
                        retention:
                          type: string
                          description: "How much history to keep: a duration such as 1h in mode Periodic, or a number of revisions in mode Revision. 0s keeps all history until a client compacts it."
                          maxLength: 32
                      x-kubernetes-validations:
                        - rule: self.mode != 'Periodic' || self.retention.matches('^([0-9]+([.][0-9]+)?(ms|s|m|h))+$')
                          message: autoCompaction.retention must be a duration such as 30m or 1h with mode Periodic, or 0s for no compaction
                          fieldPath: .retention
                        - rule: self.mode != 'Revision' || self.retention.matches('^[1-9][0-9]{0,14}$')
                          message: autoCompaction.retention must be a number of revisions such as 10000 with mode Revision
                          fieldPath: .retention
                    snapshotCount:
                      type: integer
                      format: int64
                      description: The number of applied entries that triggers a Raft snapshot. Defaults to 10000.
                      x-kubernetes-validations:
                        - rule: self >= 100 && self <= 10000000
                          message: snapshotCount must be 100 to 10000000; 10000 suits most clusters
                    ioThreads:
                      type: integer
                      format: int32
                      description: The number of threads for the TLS and socket work of client connections. Use 2 if a member has four or more cores. If unset or 0, the main thread does that work.
                      x-kubernetes-validations:
                        - rule: self >= 0 && self <= 32
                          message: ioThreads must be 0 to 32; 2 suit a member with four or more cores
                    heartbeatInterval:
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: self.matches('^([0-9]+([.][0-9]+)?(ms|s|m|h))+$')
                          message: must be a duration such as 100ms, 30s, 5m or 720h
                      description: The interval between the leader's heartbeats. Use about one round-trip time between members.
                      default: 100ms
                    electionTimeout:
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: self.matches('^([0-9]+([.][0-9]+)?(ms|s|m|h))+$')
                          message: must be a duration such as 100ms, 30s, 5m or 720h
                      description: How long a follower waits for the leader before it starts an election. Use about ten round-trip times, and at most 50s.
                      default: 1s
                    extraArgs:
                      type: array
                      description: Additional server flags that have no field in this spec. See docs/server/flags.md.
                      maxItems: 32
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys:
                        - name
                      items:
                        type: object
                        required:
                          - name
                          - value
                        properties:
                          name:
                            type: string
                            description: The flag name without leading dashes, such as max-txn-ops.
                            maxLength: 64
                            x-kubernetes-validations:
                              - rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                                message: must be a flag name without leading dashes or a value, such as max-txn-ops
                          value:
                            type: string
                            description: The flag value, such as 256 or true.
                            maxLength: 1024
                        x-kubernetes-validations:
                          - rule: "!(self.name in {'heartbeat-interval': 'spec.server.heartbeatInterval', 'election-timeout': 'spec.server.electionTimeout', 'quota-backend-bytes': 'spec.server.quotaBackendBytes', 'snapshot-count': 'spec.server.snapshotCount', 'auto-compaction-mode': 'spec.server.autoCompaction.mode', 'auto-compaction-retention': 'spec.server.autoCompaction.retention', 'io-threads': 'spec.server.ioThreads'})"
                            message: "this flag has its own field in the spec: set that field instead"
                            messageExpression: "'--' + self.name + ' has its own field: set ' + {'heartbeat-interval': 'spec.server.heartbeatInterval', 'election-timeout': 'spec.server.electionTimeout', 'quota-backend-bytes': 'spec.server.quotaBackendBytes', 'snapshot-count': 'spec.server.snapshotCount', 'auto-compaction-mode': 'spec.server.autoCompaction.mode', 'auto-compaction-retention': 'spec.server.autoCompaction.retention', 'io-threads': 'spec.server.ioThreads'}[self.name] + ' instead'"
                            fieldPath: .name
                          - rule: "!(self.name in ['name', 'data-dir', 'wal-dir', 'check-data-dir', 'config-file', 'listen-peer-urls', 'listen-client-urls', 'listen-client-http-urls', 'listen-metrics-urls', 'initial-advertise-peer-urls', 'advertise-client-urls', 'initial-cluster', 'initial-cluster-state', 'initial-cluster-token', 'strict-reconfig-check', 'max-learners', 'force-new-cluster', 'unsafe-no-fsync', 'cert-file', 'key-file', 'trusted-ca-file', 'auto-tls', 'self-signed-cert-validity']) && !self.name.startsWith('discovery') && !self.name.startsWith('peer-') && !self.name.startsWith('client-') && !self.name.startsWith('tls-') && !self.name.startsWith('force-new-cluster-')"
                            message: "this flag is managed by the operator: remove it"
                            messageExpression: "'--' + self.name + ' is managed by the operator: remove it'"
                            fieldPath: .name
                  x-kubernetes-validations:
                    - rule: "!self.heartbeatInterval.matches('^([0-9]+([.][0-9]+)?(ms|s|m|h))+$') || (duration(self.heartbeatInterval) >= duration('10ms') && duration(self.heartbeatInterval) <= duration('5s'))"
                      message: "heartbeatInterval must be 10ms to 5s: use about one round-trip time between members, such as 100ms"
                      fieldPath: .heartbeatInterval
                    - rule: "!self.heartbeatInterval.matches('^([0-9]+([.][0-9]+)?(ms|s|m|h))+$') || !self.electionTimeout.matches('^([0-9]+([.][0-9]+)?(ms|s|m|h))+$') || (duration(self.electionTimeout) >= duration(self.heartbeatInterval) + duration(self.heartbeatInterval) + duration(self.heartbeatInterval) + duration(self.heartbeatInterval) + duration(self.heartbeatInterval) && duration(self.electionTimeout) <= duration('50s'))"
                      message: "electionTimeout must be at least 5 times heartbeatInterval and at most 50s: use 10 times heartbeatInterval"
                      fieldPath: .electionTimeout
                maintenance:
                  type: object
                  description: Maintenance that the operator performs on its own.
                  properties:
                    defragment:
                      type: string
                      enum:
                        - Automatic
                        - Disabled
                      description: Automatic defragments one member at a time when that frees enough space, and then disarms a NOSPACE alarm unless memory caused it. If unset, a new cluster uses Automatic, and an existing or adopted cluster keeps its setting.
                autoReplace:
                  type: object
                  description: When the operator deletes a member's PVC and replaces the member on its own. It replaces one member at a time, and only while the others have a quorum.
                  properties:
                    damagedData:
                      type: boolean
                      description: Replace a member that has found damage in its data, whether it runs or refuses to start. The cluster needs three voters, of which at least one is intact. Every intact voter must first verify all its data. If unset, the operator only reports the damage.
                    nodeGoneFor:
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: self.matches('^([0-9]+([.][0-9]+)?(ms|s|m|h))+$')
                          message: must be a duration such as 100ms, 30s, 5m or 720h
                      description: Replace a member whose volume is tied to a Node that has not existed for this long, such as 10m. An unreachable or cordoned node does not count, nor does a volume that is tied only to a zone. The operator must be allowed to read Nodes and PersistentVolumes. If unset, the operator waits for you.
                resources:
                  type: object
                  description: "Resource requests and limits of each member's container. A new cluster requests cpu: 100m and memory: 256Mi, unless this field has a value for that resource, or a LimitRange would refuse the request."
                  properties:
                    requests:
                      type: object
                      maxProperties: 16
                      additionalProperties:
                        x-kubernetes-int-or-string: true
                        minLength: 1
                        maxLength: 32
                        pattern: ^[+-]?[0-9]*([.][0-9]*)?([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                      x-kubernetes-validations:
                        - rule: "!('cpu' in self) || isQuantity(string(self['cpu']))"
                          message: cpu must be a quantity such as 500m, 2, 512Mi or 10Gi
                        - rule: "!('memory' in self) || isQuantity(string(self['memory']))"
                          message: memory must be a quantity such as 500m, 2, 512Mi or 10Gi
                      description: "Resource requests, such as cpu: 500m and memory: 1Gi."
                    limits:
                      type: object
                      maxProperties: 16
                      additionalProperties:
                        x-kubernetes-int-or-string: true
                        minLength: 1
                        maxLength: 32
                        pattern: ^[+-]?[0-9]*([.][0-9]*)?([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                      x-kubernetes-validations:
                        - rule: "!('cpu' in self) || isQuantity(string(self['cpu']))"
                          message: cpu must be a quantity such as 500m, 2, 512Mi or 10Gi
                        - rule: "!('memory' in self) || isQuantity(string(self['memory']))"
                          message: memory must be a quantity such as 500m, 2, 512Mi or 10Gi
                      description: Resource limits. A member that exceeds its memory limit is killed.
                scheduling:
                  type: object
                  description: Scheduling constraints for the pods.
                  default:
                    podAntiAffinity: Preferred
                  properties:
                    podAntiAffinity:
                      type: string
                      description: Anti-affinity between members. Preferred avoids placing two members on one node. Required leaves a pod pending instead. None sets no anti-affinity.
                      enum:
                        - Preferred
                        - Required
                        - None
                      default: Preferred
                    additionalPodAffinity:
                      type: object
                      properties:
                        requiredDuringSchedulingIgnoredDuringExecution:
                          type: array
                          maxItems: 16
                          x-kubernetes-list-type: atomic
                          description: The terms that a node must satisfy.
                          items:
                            type: object
                            description: A set of pods, and the topology domain that counts as being near them.
                            required:
                              - topologyKey
                            properties:
                              topologyKey:
                                type: string
                                minLength: 1
                                maxLength: 317
                                description: The node label whose values are the topology domains.
                              labelSelector:
                                type: object
                                x-kubernetes-map-type: atomic
                                properties:
                                  matchLabels:
                                    type: object
                                    description: Labels that must all be present with these values.
                                    maxProperties: 16
                                    additionalProperties:
                                      type: string
                                      maxLength: 63
                                  matchExpressions:
                                    type: array
                                    description: Label requirements that must all be met.
                                    maxItems: 16
                                    x-kubernetes-list-type: atomic
                                    items:
                                      type: object
                                      required:
                                        - key
                                        - operator
                                      properties:
                                        key:
                                          type: string
                                          minLength: 1
                                          maxLength: 317
                                          description: The label key.
                                        operator:
                                          type: string
                                          description: How the label is compared with the values.
                                          enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                        values:
                                          type: array
                                          description: The values for the operators In and NotIn.
                                          maxItems: 32
                                          x-kubernetes-list-type: atomic
                                          items:
                                            type: string
                                            maxLength: 63
                                description: Selects the pods. If unset, the term matches none.
                              namespaces:
                                type: array
                                maxItems: 16
                                x-kubernetes-list-type: atomic
                                description: The namespaces of the pods. Defaults to the cluster's namespace.
                                items:
                                  type: string
                                  maxLength: 63
                              namespaceSelector:
                                type: object
                                x-kubernetes-map-type: atomic
                                properties:
                                  matchLabels:
                                    type: object
                                    description: Labels that must all be present with these values.
                                    maxProperties: 16
                                    additionalProperties:
                                      type: string
                                      maxLength: 63
                                  matchExpressions:
                                    type: array
                                    description: Label requirements that must all be met.
                                    maxItems: 16
                                    x-kubernetes-list-type: atomic
                                    items:
                                      type: object
                                      required:
                                        - key
                                        - operator
                                      properties:
                                        key:
                                          type: string
                                          minLength: 1
                                          maxLength: 317
                                          description: The label key.
                                        operator:
                                          type: string
                                          description: How the label is compared with the values.
                                          enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                        values:
                                          type: array
                                          description: The values for the operators In and NotIn.
                                          maxItems: 32
                                          x-kubernetes-list-type: atomic
                                          items:
                                            type: string
                                            maxLength: 63
                                description: Selects further namespaces. {} selects all.
                              matchLabelKeys:
                                type: array
                                maxItems: 16
                                x-kubernetes-list-type: atomic
                                description: Labels whose values must equal the new pod's.
                                items:
                                  type: string
                                  minLength: 1
                                  maxLength: 317
                              mismatchLabelKeys:
                                type: array
                                maxItems: 16
                                x-kubernetes-list-type: atomic
                                description: Labels whose values must differ from the new pod's.
                                items:
                                  type: string
                                  minLength: 1
                                  maxLength: 317
                        preferredDuringSchedulingIgnoredDuringExecution:
                          type: array
                          maxItems: 16
                          x-kubernetes-list-type: atomic
                          description: The scheduler prefers the node whose satisfied terms have the greatest sum of weights.
                          items:
                            type: object
                            required:
                              - weight
                              - podAffinityTerm
                            properties:
                              weight:
                                type: integer
                                format: int32
                                description: The weight of the term.
                                minimum: 1
                                maximum: 100
                              podAffinityTerm:
                                type: object
                                description: A set of pods, and the topology domain that counts as being near them.
                                required:
                                  - topologyKey
                                properties:
                                  topologyKey:
                                    type: string
                                    minLength: 1
                                    maxLength: 317
                                    description: The node label whose values are the topology domains.
                                  labelSelector:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    properties:
                                      matchLabels:
                                        type: object
                                        description: Labels that must all be present with these values.
                                        maxProperties: 16
                                        additionalProperties:
                                          type: string
                                          maxLength: 63
                                      matchExpressions:
                                        type: array
                                        description: Label requirements that must all be met.
                                        maxItems: 16
                                        x-kubernetes-list-type: atomic
                                        items:
                                          type: object
                                          required:
                                            - key
                                            - operator
                                          properties:
                                            key:
                                              type: string
                                              minLength: 1
                                              maxLength: 317
                                              description: The label key.
                                            operator:
                                              type: string
                                              description: How the label is compared with the values.
                                              enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                            values:
                                              type: array
                                              description: The values for the operators In and NotIn.
                                              maxItems: 32
                                              x-kubernetes-list-type: atomic
                                              items:
                                                type: string
                                                maxLength: 63
                                    description: Selects the pods. If unset, the term matches none.
                                  namespaces:
                                    type: array
                                    maxItems: 16
                                    x-kubernetes-list-type: atomic
                                    description: The namespaces of the pods. Defaults to the cluster's namespace.
                                    items:
                                      type: string
                                      maxLength: 63
                                  namespaceSelector:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    properties:
                                      matchLabels:
                                        type: object
                                        description: Labels that must all be present with these values.
                                        maxProperties: 16
                                        additionalProperties:
                                          type: string
                                          maxLength: 63
                                      matchExpressions:
                                        type: array
                                        description: Label requirements that must all be met.
                                        maxItems: 16
                                        x-kubernetes-list-type: atomic
                                        items:
                                          type: object
                                          required:
                                            - key
                                            - operator
                                          properties:
                                            key:
                                              type: string
                                              minLength: 1
                                              maxLength: 317
                                              description: The label key.
                                            operator:
                                              type: string
                                              description: How the label is compared with the values.
                                              enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                            values:
                                              type: array
                                              description: The values for the operators In and NotIn.
                                              maxItems: 32
                                              x-kubernetes-list-type: atomic
                                              items:
                                                type: string
                                                maxLength: 63
                                    description: Selects further namespaces. {} selects all.
                                  matchLabelKeys:
                                    type: array
                                    maxItems: 16
                                    x-kubernetes-list-type: atomic
                                    description: Labels whose values must equal the new pod's.
                                    items:
                                      type: string
                                      minLength: 1
                                      maxLength: 317
                                  mismatchLabelKeys:
                                    type: array
                                    maxItems: 16
                                    x-kubernetes-list-type: atomic
                                    description: Labels whose values must differ from the new pod's.
                                    items:
                                      type: string
                                      minLength: 1
                                      maxLength: 317
                      description: Pods that the members run near, as in a pod's spec.affinity.podAffinity.
                    additionalPodAntiAffinity:
                      type: object
                      properties:
                        requiredDuringSchedulingIgnoredDuringExecution:
                          type: array
                          maxItems: 16
                          x-kubernetes-list-type: atomic
                          description: The terms that a node must satisfy.
                          items:
                            type: object
                            description: A set of pods, and the topology domain that counts as being near them.
                            required:
                              - topologyKey
                            properties:
                              topologyKey:
                                type: string
                                minLength: 1
                                maxLength: 317
                                description: The node label whose values are the topology domains.
                              labelSelector:
                                type: object
                                x-kubernetes-map-type: atomic
                                properties:
                                  matchLabels:
                                    type: object
                                    description: Labels that must all be present with these values.
                                    maxProperties: 16
                                    additionalProperties:
                                      type: string
                                      maxLength: 63
                                  matchExpressions:
                                    type: array
                                    description: Label requirements that must all be met.
                                    maxItems: 16
                                    x-kubernetes-list-type: atomic
                                    items:
                                      type: object
                                      required:
                                        - key
                                        - operator
                                      properties:
                                        key:
                                          type: string
                                          minLength: 1
                                          maxLength: 317
                                          description: The label key.
                                        operator:
                                          type: string
                                          description: How the label is compared with the values.
                                          enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                        values:
                                          type: array
                                          description: The values for the operators In and NotIn.
                                          maxItems: 32
                                          x-kubernetes-list-type: atomic
                                          items:
                                            type: string
                                            maxLength: 63
                                description: Selects the pods. If unset, the term matches none.
                              namespaces:
                                type: array
                                maxItems: 16
                                x-kubernetes-list-type: atomic
                                description: The namespaces of the pods. Defaults to the cluster's namespace.
                                items:
                                  type: string
                                  maxLength: 63
                              namespaceSelector:
                                type: object
                                x-kubernetes-map-type: atomic
                                properties:
                                  matchLabels:
                                    type: object
                                    description: Labels that must all be present with these values.
                                    maxProperties: 16
                                    additionalProperties:
                                      type: string
                                      maxLength: 63
                                  matchExpressions:
                                    type: array
                                    description: Label requirements that must all be met.
                                    maxItems: 16
                                    x-kubernetes-list-type: atomic
                                    items:
                                      type: object
                                      required:
                                        - key
                                        - operator
                                      properties:
                                        key:
                                          type: string
                                          minLength: 1
                                          maxLength: 317
                                          description: The label key.
                                        operator:
                                          type: string
                                          description: How the label is compared with the values.
                                          enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                        values:
                                          type: array
                                          description: The values for the operators In and NotIn.
                                          maxItems: 32
                                          x-kubernetes-list-type: atomic
                                          items:
                                            type: string
                                            maxLength: 63
                                description: Selects further namespaces. {} selects all.
                              matchLabelKeys:
                                type: array
                                maxItems: 16
                                x-kubernetes-list-type: atomic
                                description: Labels whose values must equal the new pod's.
                                items:
                                  type: string
                                  minLength: 1
                                  maxLength: 317
                              mismatchLabelKeys:
                                type: array
                                maxItems: 16
                                x-kubernetes-list-type: atomic
                                description: Labels whose values must differ from the new pod's.
                                items:
                                  type: string
                                  minLength: 1
                                  maxLength: 317
                        preferredDuringSchedulingIgnoredDuringExecution:
                          type: array
                          maxItems: 16
                          x-kubernetes-list-type: atomic
                          description: The scheduler prefers the node whose satisfied terms have the greatest sum of weights.
                          items:
                            type: object
                            required:
                              - weight
                              - podAffinityTerm
                            properties:
                              weight:
                                type: integer
                                format: int32
                                description: The weight of the term.
                                minimum: 1
                                maximum: 100
                              podAffinityTerm:
                                type: object
                                description: A set of pods, and the topology domain that counts as being near them.
                                required:
                                  - topologyKey
                                properties:
                                  topologyKey:
                                    type: string
                                    minLength: 1
                                    maxLength: 317
                                    description: The node label whose values are the topology domains.
                                  labelSelector:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    properties:
                                      matchLabels:
                                        type: object
                                        description: Labels that must all be present with these values.
                                        maxProperties: 16
                                        additionalProperties:
                                          type: string
                                          maxLength: 63
                                      matchExpressions:
                                        type: array
                                        description: Label requirements that must all be met.
                                        maxItems: 16
                                        x-kubernetes-list-type: atomic
                                        items:
                                          type: object
                                          required:
                                            - key
                                            - operator
                                          properties:
                                            key:
                                              type: string
                                              minLength: 1
                                              maxLength: 317
                                              description: The label key.
                                            operator:
                                              type: string
                                              description: How the label is compared with the values.
                                              enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                            values:
                                              type: array
                                              description: The values for the operators In and NotIn.
                                              maxItems: 32
                                              x-kubernetes-list-type: atomic
                                              items:
                                                type: string
                                                maxLength: 63
                                    description: Selects the pods. If unset, the term matches none.
                                  namespaces:
                                    type: array
                                    maxItems: 16
                                    x-kubernetes-list-type: atomic
                                    description: The namespaces of the pods. Defaults to the cluster's namespace.
                                    items:
                                      type: string
                                      maxLength: 63
                                  namespaceSelector:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    properties:
                                      matchLabels:
                                        type: object
                                        description: Labels that must all be present with these values.
                                        maxProperties: 16
                                        additionalProperties:
                                          type: string
                                          maxLength: 63
                                      matchExpressions:
                                        type: array
                                        description: Label requirements that must all be met.
                                        maxItems: 16
                                        x-kubernetes-list-type: atomic
                                        items:
                                          type: object
                                          required:
                                            - key
                                            - operator
                                          properties:
                                            key:
                                              type: string
                                              minLength: 1
                                              maxLength: 317
                                              description: The label key.
                                            operator:
                                              type: string
                                              description: How the label is compared with the values.
                                              enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                            values:
                                              type: array
                                              description: The values for the operators In and NotIn.
                                              maxItems: 32
                                              x-kubernetes-list-type: atomic
                                              items:
                                                type: string
                                                maxLength: 63
                                    description: Selects further namespaces. {} selects all.
                                  matchLabelKeys:
                                    type: array
                                    maxItems: 16
                                    x-kubernetes-list-type: atomic
                                    description: Labels whose values must equal the new pod's.
                                    items:
                                      type: string
                                      minLength: 1
                                      maxLength: 317
                                  mismatchLabelKeys:
                                    type: array
                                    maxItems: 16
                                    x-kubernetes-list-type: atomic
                                    description: Labels whose values must differ from the new pod's.
                                    items:
                                      type: string
                                      minLength: 1
                                      maxLength: 317
                      description: Pods that the members avoid, as in a pod's spec.affinity.podAntiAffinity. The terms are added to the one that podAntiAffinity sets.
                    topologySpread:
                      type: array
                      description: How members are spread across topology domains. Defaults to a best-effort spread across zones. [] disables spreading.
                      maxItems: 8
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys:
                        - topologyKey
                      items:
                        type: object
                        required:
                          - topologyKey
                        x-kubernetes-validations:
                          - rule: "!has(self.minDomains) || self.whenUnsatisfiable == 'DoNotSchedule'"
                            message: "minDomains requires whenUnsatisfiable: DoNotSchedule"
                        properties:
                          topologyKey:
                            type: string
                            description: The node label whose values are the topology domains, such as topology.kubernetes.io/zone.
                            minLength: 1
                            maxLength: 317
                          maxSkew:
                            type: integer
                            format: int32
                            description: The maximum difference between the numbers of members in two domains.
                            default: 1
                            minimum: 1
                            maximum: 7
                          whenUnsatisfiable:
                            type: string
                            description: "What to do with a pod that would violate the constraint: schedule it anyway, or leave it pending."
                            enum:
                              - ScheduleAnyway
                              - DoNotSchedule
                            default: ScheduleAnyway
                          nodeTaintsPolicy:
                            type: string
                            description: Honor leaves out the nodes whose taints the members do not tolerate, so that a lost zone does not keep a new member pending. If unset, Kubernetes counts all nodes.
                            enum:
                              - Honor
                              - Ignore
                          minDomains:
                            type: integer
                            format: int32
                            description: While there are fewer domains than this, a domain gets at most maxSkew members, and the others stay pending. Requires DoNotSchedule.
                            minimum: 1
                            maximum: 7
                    nodeSelector:
                      type: object
                      description: Labels that a node must have.
                      maxProperties: 32
                      x-kubernetes-map-type: atomic
                      additionalProperties:
                        type: string
                        maxLength: 63
                    nodeAffinity:
                      type: object
                      description: Node affinity of the members and of the cluster's Jobs, as in a pod's spec.affinity.nodeAffinity.
                      properties:
                        requiredDuringSchedulingIgnoredDuringExecution:
                          type: object
                          description: The nodes on which a pod may be scheduled.
                          required:
                            - nodeSelectorTerms
                          properties:
                            nodeSelectorTerms:
                              type: array
                              description: A node must match at least one of these terms.
                              minItems: 1
                              maxItems: 16
                              x-kubernetes-list-type: atomic
                              items:
                                type: object
                                description: Matches the nodes that meet all of its requirements.
                                properties:
                                  matchExpressions:
                                    type: array
                                    maxItems: 16
                                    x-kubernetes-list-type: atomic
                                    items:
                                      type: object
                                      required:
                                        - key
                                        - operator
                                      properties:
                                        key:
                                          type: string
                                          description: The label or field of the node.
                                          minLength: 1
                                          maxLength: 317
                                        operator:
                                          type: string
                                          description: How the key is compared with the values.
                                          enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            - Gt
                                            - Lt
                                        values:
                                          type: array
                                          description: One or more values for In and NotIn, one for Gt and Lt, none for Exists and DoesNotExist.
                                          maxItems: 64
                                          x-kubernetes-list-type: atomic
                                          items:
                                            type: string
                                            maxLength: 253
                                      x-kubernetes-validations:
                                        - rule: "self.operator in ['In', 'NotIn'] ? has(self.values) && size(self.values) > 0 : (has(self.values) ? size(self.values) : 0) == (self.operator in ['Gt', 'Lt'] ? 1 : 0)"
                                          message: set one or more values for In and NotIn, one for Gt and Lt, and none for Exists and DoesNotExist
                                    description: Requirements on the node's labels.
                                  matchFields:
                                    type: array
                                    maxItems: 16
                                    x-kubernetes-list-type: atomic
                                    items:
                                      type: object
                                      required:
                                        - key
                                        - operator
                                      properties:
                                        key:
                                          type: string
                                          description: The label or field of the node.
                                          minLength: 1
                                          maxLength: 317
                                        operator:
                                          type: string
                                          description: How the key is compared with the values.
                                          enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            - Gt
                                            - Lt
                                        values:
                                          type: array
                                          description: One or more values for In and NotIn, one for Gt and Lt, none for Exists and DoesNotExist.
                                          maxItems: 64
                                          x-kubernetes-list-type: atomic
                                          items:
                                            type: string
                                            maxLength: 253
                                      x-kubernetes-validations:
                                        - rule: "self.operator in ['In', 'NotIn'] ? has(self.values) && size(self.values) > 0 : (has(self.values) ? size(self.values) : 0) == (self.operator in ['Gt', 'Lt'] ? 1 : 0)"
                                          message: set one or more values for In and NotIn, one for Gt and Lt, and none for Exists and DoesNotExist
                                    description: Requirements on the node's fields.
                        preferredDuringSchedulingIgnoredDuringExecution:
                          type: array
                          description: The scheduler prefers the node whose matching terms have the greatest sum of weights.
                          maxItems: 16
                          x-kubernetes-list-type: atomic
                          items:
                            type: object
                            required:
                              - weight
                              - preference
                            properties:
                              weight:
                                type: integer
                                format: int32
                                description: The weight of the term.
                                minimum: 1
                                maximum: 100
                              preference:
                                type: object
                                description: Matches the nodes that meet all of its requirements.
                                properties:
                                  matchExpressions:
                                    type: array
                                    maxItems: 16
                                    x-kubernetes-list-type: atomic
                                    items:
                                      type: object
                                      required:
                                        - key
                                        - operator
                                      properties:
                                        key:
                                          type: string
                                          description: The label or field of the node.
                                          minLength: 1
                                          maxLength: 317
                                        operator:
                                          type: string
                                          description: How the key is compared with the values.
                                          enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            - Gt
                                            - Lt
                                        values:
                                          type: array
                                          description: One or more values for In and NotIn, one for Gt and Lt, none for Exists and DoesNotExist.
                                          maxItems: 64
                                          x-kubernetes-list-type: atomic
                                          items:
                                            type: string
                                            maxLength: 253
                                      x-kubernetes-validations:
                                        - rule: "self.operator in ['In', 'NotIn'] ? has(self.values) && size(self.values) > 0 : (has(self.values) ? size(self.values) : 0) == (self.operator in ['Gt', 'Lt'] ? 1 : 0)"
                                          message: set one or more values for In and NotIn, one for Gt and Lt, and none for Exists and DoesNotExist
                                    description: Requirements on the node's labels.
                                  matchFields:
                                    type: array
                                    maxItems: 16
                                    x-kubernetes-list-type: atomic
                                    items:
                                      type: object
                                      required:
                                        - key
                                        - operator
                                      properties:
                                        key:
                                          type: string
                                          description: The label or field of the node.
                                          minLength: 1
                                          maxLength: 317
                                        operator:
                                          type: string
                                          description: How the key is compared with the values.
                                          enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            - Gt
                                            - Lt
                                        values:
                                          type: array
                                          description: One or more values for In and NotIn, one for Gt and Lt, none for Exists and DoesNotExist.
                                          maxItems: 64
                                          x-kubernetes-list-type: atomic
                                          items:
                                            type: string
                                            maxLength: 253
                                      x-kubernetes-validations:
                                        - rule: "self.operator in ['In', 'NotIn'] ? has(self.values) && size(self.values) > 0 : (has(self.values) ? size(self.values) : 0) == (self.operator in ['Gt', 'Lt'] ? 1 : 0)"
                                          message: set one or more values for In and NotIn, one for Gt and Lt, and none for Exists and DoesNotExist
                                    description: Requirements on the node's fields.
                    tolerations:
                      type: array
                      description: The pods' tolerations.
                      maxItems: 32
                      x-kubernetes-list-type: atomic
                      items:
                        type: object
                        properties:
                          key:
                            type: string
                            description: The taint key. An empty key with operator Exists tolerates all taints.
                            maxLength: 317
                          operator:
                            type: string
                            description: How the value is compared.
                            enum:
                              - Equal
                              - Exists
                          value:
                            type: string
                            maxLength: 63
                            description: The taint value, for operator Equal.
                          effect:
                            type: string
                            description: The taint effect to tolerate. Defaults to all effects.
                            enum:
                              - NoSchedule
                              - PreferNoSchedule
                              - NoExecute
                          tolerationSeconds:
                            type: integer
                            format: int64
                            description: How many seconds a NoExecute taint is tolerated. If unset, it is tolerated forever.
                    priorityClassName:
                      type: string
                      description: The pods' PriorityClass.
                      maxLength: 253
                podMetadata:
                  type: object
                  description: Labels and annotations for the members' pods and the pods of the cluster's Jobs. A change triggers a rolling restart. The operator's own labels take precedence, and keys that start with kvorum.io/ are ignored.
                  properties:
                    labels:
                      type: object
                      description: Additional pod labels.
                      maxProperties: 32
                      additionalProperties:
                        type: string
                        maxLength: 63
                        pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                    annotations:
                      type: object
                      description: Additional pod annotations.
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 4096
                inheritedMetadata:
                  type: object
                  description: Labels and annotations for every object that the operator creates for this cluster, including pods, PVCs, Secrets and Jobs. A change updates the existing objects and restarts no member. See docs/operator/platform-rules.md.
                  properties:
                    labels:
                      type: object
                      description: Labels to add.
                      maxProperties: 32
                      additionalProperties:
                        type: string
                        maxLength: 63
                        pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                      x-kubernetes-validations:
                        - rule: self.all(key, key.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                          message: each key must be a name of up to 63 characters with an optional DNS prefix, such as example.com/team
                        - rule: "!self.exists(key, key.startsWith('kvorum.io/') || key == 'app.kubernetes.io/name' || key == 'app.kubernetes.io/instance' || key == 'app.kubernetes.io/component' || key == 'app.kubernetes.io/managed-by' || key == 'azure.workload.identity/use' || key.startsWith('apps.kubernetes.io/') || key.startsWith('batch.kubernetes.io/') || key.startsWith('statefulset.kubernetes.io/') || key == 'controller-revision-hash' || key == 'controller-uid' || key == 'job-name' || key == 'pod-template-hash')"
                          message: "remove the labels that the operator or Kubernetes sets: kvorum.io/*, app.kubernetes.io/name, app.kubernetes.io/instance, app.kubernetes.io/component, app.kubernetes.io/managed-by, azure.workload.identity/use, apps.kubernetes.io/*, batch.kubernetes.io/*, statefulset.kubernetes.io/*, controller-revision-hash, controller-uid, job-name, pod-template-hash"
                    annotations:
                      type: object
                      description: Annotations to add.
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 4096
                      x-kubernetes-validations:
                        - rule: self.all(key, key.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                          message: each key must be a name of up to 63 characters with an optional DNS prefix, such as example.com/team
                        - rule: "!self.exists(key, key.startsWith('kvorum.io/') || key.startsWith('deployment.kubernetes.io/') || key.startsWith('kubectl.kubernetes.io/') || key.startsWith('pv.kubernetes.io/') || key.startsWith('volume.kubernetes.io/') || key.startsWith('volume.beta.kubernetes.io/'))"
                          message: "remove the annotations that the operator or Kubernetes sets: kvorum.io/*, deployment.kubernetes.io/*, kubectl.kubernetes.io/*, pv.kubernetes.io/*, volume.kubernetes.io/*, volume.beta.kubernetes.io/*"
                podSecurityContext:
                  type: object
                  description: The user and group IDs of the members and of the cluster's Jobs. A change restarts the members one at a time, and needs volumes that support fsGroup.
                  properties:
                    runAsUser:
                      type: integer
                      format: int32
                      x-kubernetes-validations:
                        - rule: self > 0
                          message: must be greater than 0, because no pod runs as root
                      description: The user ID. Defaults to 65532.
                    runAsGroup:
                      type: integer
                      format: int32
                      x-kubernetes-validations:
                        - rule: self > 0
                          message: must be greater than 0, because no pod runs as root
                      description: The primary group ID. Defaults to the user ID.
                    fsGroup:
                      type: integer
                      format: int32
                      x-kubernetes-validations:
                        - rule: self > 0
                          message: must be greater than 0, because no pod runs as root
                      description: The group that owns the volumes. Defaults to the user ID.
                  x-kubernetes-validations:
                    - rule: "!has(self.fsGroup) || self.fsGroup != 65532 || !has(self.runAsUser) || self.runAsUser == 65532"
                      message: "fsGroup 65532 is reserved for the default user, which could not read another user's files later: choose another fsGroup, or remove it"
                serviceAccount:
                  type: object
                  description: The members' ServiceAccount. By default the operator creates NAME-kvorum. The account needs no permissions, and no pod mounts its API token.
                  properties:
                    name:
                      type: string
                      description: An existing ServiceAccount for the members and the cluster's Jobs. The operator then creates none. A change restarts the members one at a time.
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                          message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                    annotations:
                      type: object
                      description: Annotations for the ServiceAccount that the operator creates.
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 4096
                      x-kubernetes-validations:
                        - rule: self.all(key, key.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                          message: each key must be a name of up to 63 characters with an optional DNS prefix, such as example.com/team
                        - rule: "!self.exists(key, key.startsWith('kvorum.io/') || key.startsWith('deployment.kubernetes.io/') || key.startsWith('kubectl.kubernetes.io/') || key.startsWith('pv.kubernetes.io/') || key.startsWith('volume.kubernetes.io/') || key.startsWith('volume.beta.kubernetes.io/'))"
                          message: "remove the annotations that the operator or Kubernetes sets: kvorum.io/*, deployment.kubernetes.io/*, kubectl.kubernetes.io/*, pv.kubernetes.io/*, volume.kubernetes.io/*, volume.beta.kubernetes.io/*"
                  x-kubernetes-validations:
                    - rule: "!has(self.name) || !has(self.annotations)"
                      message: "the operator does not change an existing ServiceAccount: remove either name or annotations"
                env:
                  type: array
                  description: Environment variables for the members and the cluster's Jobs. A value in server.extraArgs can refer to one as $(NAME). A change restarts the members one at a time.
                  maxItems: 32
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                  items:
                    type: object
                    required:
                      - name
                    properties:
                      name:
                        type: string
                        description: The name of the variable.
                        maxLength: 128
                        x-kubernetes-validations:
                          - rule: self.matches('^[A-Za-z_][A-Za-z0-9_]*$')
                            message: must be a variable name of letters, digits and '_', such as TZ
                          - rule: "!self.startsWith('ETCD_')"
                            message: "a variable that starts with ETCD_ sets a server flag: use spec.server or its extraArgs instead"
                          - rule: self in ['NODE_NAME', 'NODE_IP'] || !(self in ['POD_NAME', 'POD_NAMESPACE', 'POD_UID', 'PATH', 'TMPDIR', 'NOTIFY_SOCKET'] || self.matches('^(KVORUM_|NODE_|UV_|MALLOC_|LD_|OPENSSL_|AWS_|AZURE_)'))
                            message: "remove the variables that the operator manages: POD_NAME, POD_NAMESPACE, POD_UID, PATH, TMPDIR, NOTIFY_SOCKET, KVORUM_*, NODE_*, UV_*, MALLOC_*, LD_*, OPENSSL_*, AWS_*, AZURE_* (NODE_NAME and NODE_IP are allowed)"
                      value:
                        type: string
                        description: The value. $(NAME) refers to an earlier variable.
                        maxLength: 4096
                      valueFrom:
                        type: object
                        description: "The source of the value: fieldRef, resourceFieldRef, configMapKeyRef or secretKeyRef."
                        properties:
                          fieldRef:
                            type: object
                            description: A field of the pod.
                            required:
                              - fieldPath
                            properties:
                              apiVersion:
                                type: string
                                description: The version of the path. Defaults to v1.
                                maxLength: 16
                              fieldPath:
                                type: string
                                description: The path, such as spec.nodeName.
                                minLength: 1
                                maxLength: 512
                          resourceFieldRef:
                            type: object
                            description: A resource request or limit of the container.
                            required:
                              - resource
                            properties:
                              resource:
                                type: string
                                description: The resource, such as limits.memory.
                                minLength: 1
                                maxLength: 64
                              divisor:
                                x-kubernetes-int-or-string: true
                                description: The unit, such as 1Mi.
                                maxLength: 32
                          configMapKeyRef:
                            type: object
                            required:
                              - name
                              - key
                            properties:
                              name:
                                type: string
                                description: The name of the object, in the same namespace.
                                maxLength: 253
                                x-kubernetes-validations:
                                  - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                    message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                              key:
                                type: string
                                description: The key that holds the value.
                                minLength: 1
                                maxLength: 253
                              optional:
                                type: boolean
                                description: Whether the pod starts even if the object or the key is missing.
                            description: A key of a ConfigMap.
                          secretKeyRef:
                            type: object
                            required:
                              - name
                              - key
                            properties:
                              name:
                                type: string
                                description: The name of the object, in the same namespace.
                                maxLength: 253
                                x-kubernetes-validations:
                                  - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                    message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                              key:
                                type: string
                                description: The key that holds the value.
                                minLength: 1
                                maxLength: 253
                              optional:
                                type: boolean
                                description: Whether the pod starts even if the object or the key is missing.
                            description: A key of a Secret.
                        x-kubernetes-validations:
                          - rule: "[has(self.fieldRef), has(self.resourceFieldRef), has(self.configMapKeyRef), has(self.secretKeyRef)].exists_one(isSet, isSet)"
                            message: set exactly one of fieldRef, resourceFieldRef, configMapKeyRef and secretKeyRef
                    x-kubernetes-validations:
                      - rule: "!has(self.value) || !has(self.valueFrom)"
                        message: set either value or valueFrom, not both
                disruption:
                  type: object
                  description: Limits on voluntary disruptions, such as node drains.
                  default:
                    podDisruptionBudget: Auto
                    unhealthyPodEvictionPolicy: AlwaysAllow
                  properties:
                    podDisruptionBudget:
                      type: string
                      description: Auto creates a PodDisruptionBudget. With three or more voters, it allows an eviction only if a majority remains. With one or two members, it allows one eviction, unless the node may have the last copy of the data on a local volume. None creates no budget.
                      enum:
                        - Auto
                        - None
                      default: Auto
                    unhealthyPodEvictionPolicy:
                      type: string
                      description: Whether a pod that is not ready may be evicted even if the budget allows no disruption. protectSurvivors takes precedence.
                      enum:
                        - AlwaysAllow
                        - IfHealthyBudget
                      default: AlwaysAllow
                    protectSurvivors:
                      type: boolean
                      description: Whether the budget blocks the eviction of the remaining members while a cluster of three or more voters has no quorum, or has at most one member without damaged data. If unset, status.protectSurvivors decides, which is true for a new cluster. Only an explicit false gives up the last copy on a local volume.
                service:
                  type: object
                  description: The Service NAME-client, which routes clients to the members that are serving.
                  properties:
                    type:
                      type: string
                      description: The Service type. ClusterIP is reachable inside the Kubernetes cluster. NodePort adds a port on every node. LoadBalancer adds an address from the cloud provider or a controller such as MetalLB. The external address appears in status.endpoints.external and in the members' certificate.
                      enum:
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
                      default: ClusterIP
                    annotations:
                      type: object
                      description: Annotations for the Service, for example to configure a load balancer or a DNS controller.
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 4096
                    labels:
                      type: object
                      description: Additional labels for the Service.
                      maxProperties: 32
                      additionalProperties:
                        type: string
                        maxLength: 63
                    nodePort:
                      type: integer
                      format: int32
                      description: The node port. If unset, Kubernetes allocates one.
                      minimum: 1
                      maximum: 65535
                    externalTrafficPolicy:
                      type: string
                      description: "Cluster (the default): every node forwards to every member. Local: a node forwards only to its own members, which see the client's source address."
                      enum:
                        - Cluster
                        - Local
                    loadBalancerClass:
                      type: string
                      description: The load balancer implementation. If unset, the default implementation is used.
                      minLength: 1
                      maxLength: 317
                    loadBalancerSourceRanges:
                      type: array
                      description: The client address ranges that the load balancer accepts, such as 192.0.2.0/24. Defaults to all addresses.
                      maxItems: 64
                      x-kubernetes-list-type: set
                      items:
                        type: string
                        minLength: 1
                        maxLength: 64
                  x-kubernetes-validations:
                    - rule: self.type == 'LoadBalancer' || (!has(self.loadBalancerClass) && !has(self.loadBalancerSourceRanges))
                      message: loadBalancerClass and loadBalancerSourceRanges require type LoadBalancer
                      fieldPath: .type
                    - rule: self.type != 'ClusterIP' || (!has(self.nodePort) && !has(self.externalTrafficPolicy))
                      message: nodePort and externalTrafficPolicy require type NodePort or LoadBalancer
                      fieldPath: .type
                    - rule: "self.type != 'LoadBalancer' || oldSelf.type != 'LoadBalancer' || (has(self.loadBalancerClass) ? has(oldSelf.loadBalancerClass) && self.loadBalancerClass == oldSelf.loadBalancerClass : !has(oldSelf.loadBalancerClass))"
                      message: "loadBalancerClass is immutable while type is LoadBalancer: set type to ClusterIP first"
                      fieldPath: .loadBalancerClass
                access:
                  type: object
                  description: Network access to the members. Requires a network plugin that enforces NetworkPolicies.
                  properties:
                    networkPolicy:
                      type: string
                      description: Auto creates a NetworkPolicy that limits the peer port to the members and the client port to the sources in clients. An existing cluster without a policy gets one when clients is set. None leaves the ports open to every pod.
                      enum:
                        - Auto
                        - None
                      default: Auto
                    clients:
                      type: array
                      description: NetworkPolicy peers that may connect to the client port, in addition to the operator and its Jobs. Defaults to all pods in the cluster's namespace. [] allows no other clients.
                      maxItems: 32
                      x-kubernetes-list-type: atomic
                      items:
                        type: object
                        properties:
                          namespaceSelector:
                            type: object
                            x-kubernetes-map-type: atomic
                            properties:
                              matchLabels:
                                type: object
                                description: Labels that must all be present with these values.
                                maxProperties: 16
                                additionalProperties:
                                  type: string
                                  maxLength: 63
                              matchExpressions:
                                type: array
                                description: Label requirements that must all be met.
                                maxItems: 16
                                x-kubernetes-list-type: atomic
                                items:
                                  type: object
                                  required:
                                    - key
                                    - operator
                                  properties:
                                    key:
                                      type: string
                                      minLength: 1
                                      maxLength: 317
                                      description: The label key.
                                    operator:
                                      type: string
                                      description: How the label is compared with the values.
                                      enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                    values:
                                      type: array
                                      description: The values for the operators In and NotIn.
                                      maxItems: 32
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                        maxLength: 63
                            description: Selects namespaces by label. {} selects all namespaces. Defaults to the cluster's namespace.
                          podSelector:
                            type: object
                            x-kubernetes-map-type: atomic
                            properties:
                              matchLabels:
                                type: object
                                description: Labels that must all be present with these values.
                                maxProperties: 16
                                additionalProperties:
                                  type: string
                                  maxLength: 63
                              matchExpressions:
                                type: array
                                description: Label requirements that must all be met.
                                maxItems: 16
                                x-kubernetes-list-type: atomic
                                items:
                                  type: object
                                  required:
                                    - key
                                    - operator
                                  properties:
                                    key:
                                      type: string
                                      minLength: 1
                                      maxLength: 317
                                      description: The label key.
                                    operator:
                                      type: string
                                      description: How the label is compared with the values.
                                      enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                    values:
                                      type: array
                                      description: The values for the operators In and NotIn.
                                      maxItems: 32
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                        maxLength: 63
                            description: Selects pods by label. Selects all pods if unset or {}.
                          ipBlock:
                            type: object
                            description: An IP address range outside the Kubernetes cluster.
                            required:
                              - cidr
                            properties:
                              cidr:
                                type: string
                                description: The range in CIDR notation, such as 192.0.2.0/24 or 2001:db8::/64.
                                minLength: 1
                                maxLength: 64
                              except:
                                type: array
                                description: Ranges to exclude from cidr.
                                maxItems: 16
                                x-kubernetes-list-type: atomic
                                items:
                                  type: string
                                  minLength: 1
                                  maxLength: 64
                        x-kubernetes-validations:
                          - rule: has(self.ipBlock) != (has(self.podSelector) || has(self.namespaceSelector))
                            message: set either ipBlock alone, or one or both of podSelector and namespaceSelector
                    metrics:
                      type: array
                      description: NetworkPolicy peers that may connect to the metrics port, if the cluster has a NetworkPolicy. Defaults to the namespace monitoring and to namespaces labeled kvorum.io/monitoring=true. If unset, an existing policy that allows all sources stays open. [] allows none.
                      maxItems: 32
                      x-kubernetes-list-type: atomic
                      items:
                        type: object
                        properties:
                          namespaceSelector:
                            type: object
                            x-kubernetes-map-type: atomic
                            properties:
                              matchLabels:
                                type: object
                                description: Labels that must all be present with these values.
                                maxProperties: 16
                                additionalProperties:
                                  type: string
                                  maxLength: 63
                              matchExpressions:
                                type: array
                                description: Label requirements that must all be met.
                                maxItems: 16
                                x-kubernetes-list-type: atomic
                                items:
                                  type: object
                                  required:
                                    - key
                                    - operator
                                  properties:
                                    key:
                                      type: string
                                      minLength: 1
                                      maxLength: 317
                                      description: The label key.
                                    operator:
                                      type: string
                                      description: How the label is compared with the values.
                                      enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                    values:
                                      type: array
                                      description: The values for the operators In and NotIn.
                                      maxItems: 32
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                        maxLength: 63
                            description: Selects namespaces by label. {} selects all namespaces. Defaults to the cluster's namespace.
                          podSelector:
                            type: object
                            x-kubernetes-map-type: atomic
                            properties:
                              matchLabels:
                                type: object
                                description: Labels that must all be present with these values.
                                maxProperties: 16
                                additionalProperties:
                                  type: string
                                  maxLength: 63
                              matchExpressions:
                                type: array
                                description: Label requirements that must all be met.
                                maxItems: 16
                                x-kubernetes-list-type: atomic
                                items:
                                  type: object
                                  required:
                                    - key
                                    - operator
                                  properties:
                                    key:
                                      type: string
                                      minLength: 1
                                      maxLength: 317
                                      description: The label key.
                                    operator:
                                      type: string
                                      description: How the label is compared with the values.
                                      enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                    values:
                                      type: array
                                      description: The values for the operators In and NotIn.
                                      maxItems: 32
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                        maxLength: 63
                            description: Selects pods by label. Selects all pods if unset or {}.
                          ipBlock:
                            type: object
                            description: An IP address range outside the Kubernetes cluster.
                            required:
                              - cidr
                            properties:
                              cidr:
                                type: string
                                description: The range in CIDR notation, such as 192.0.2.0/24 or 2001:db8::/64.
                                minLength: 1
                                maxLength: 64
                              except:
                                type: array
                                description: Ranges to exclude from cidr.
                                maxItems: 16
                                x-kubernetes-list-type: atomic
                                items:
                                  type: string
                                  minLength: 1
                                  maxLength: 64
                        x-kubernetes-validations:
                          - rule: has(self.ipBlock) != (has(self.podSelector) || has(self.namespaceSelector))
                            message: set either ipBlock alone, or one or both of podSelector and namespaceSelector
                tls:
                  type: object
                  description: TLS for client and peer traffic. By default, the operator creates a CA for the cluster, and issues and renews the certificates. Applications find their certificate in the Secret NAME-connection.
                  properties:
                    mode:
                      type: string
                      enum:
                        - Disabled
                        - Optional
                        - Required
                      description: "Disabled: plain HTTP. Optional: members accept both TLS and plaintext on the same ports, which lets a running cluster switch modes. The peer port refuses plaintext once every member has TLS. Required: clients and peers need a certificate from the cluster's CA. If unset, a new cluster uses Required and an existing cluster keeps its mode. A cluster that adopts volumes uses the mode recorded on their PVCs; without a record it uses Optional, or Required if auth.enabled is true."
                    authoritySecretRef:
                      type: object
                      required:
                        - name
                      x-kubernetes-map-type: atomic
                      properties:
                        name:
                          type: string
                          description: The name of the object, in the same namespace.
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                              message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                      description: A Secret with your own CA in tls.crt and tls.key. The operator signs the certificates with it instead of creating a CA. The Secret needs the label kvorum.io/authority-of, set to the name of this EtcdCluster.
                    issuerRef:
                      type: object
                      description: A cert-manager issuer that signs the cluster's CA. It must be able to issue CA certificates. Requires the chart value certManager.enabled.
                      required:
                        - name
                      properties:
                        name:
                          type: string
                          description: The name of the issuer.
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                              message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                        kind:
                          type: string
                          description: "The kind of the issuer: Issuer (the default), ClusterIssuer, or the kind of an external issuer."
                          minLength: 1
                          maxLength: 63
                        group:
                          type: string
                          description: The API group of an external issuer. Defaults to cert-manager.io.
                          minLength: 1
                          maxLength: 253
                    secrets:
                      type: object
                      description: User-provided certificates, which you issue and renew. Each Secret needs tls.crt, tls.key and ca.crt, and the label kvorum.io/certificate-of, set to the name of this EtcdCluster. The operator validates and copies them. EtcdUsers are not supported with user-provided certificates.
                      required:
                        - members
                        - operator
                      properties:
                        members:
                          type: object
                          required:
                            - name
                          x-kubernetes-map-type: atomic
                          properties:
                            name:
                              type: string
                              description: The name of the object, in the same namespace.
                              maxLength: 253
                              x-kubernetes-validations:
                                - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                          description: "The members' certificate, for server and client authentication. Common name: member of NAME. Hosts: NAME-client, NAME-client.NAMESPACE.svc, *.NAME-peers.NAMESPACE.svc, and tls.names."
                        operator:
                          type: object
                          required:
                            - name
                          x-kubernetes-map-type: atomic
                          properties:
                            name:
                              type: string
                              description: The name of the object, in the same namespace.
                              maxLength: 253
                              x-kubernetes-validations:
                                - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                          description: "The operator's client certificate. Common name: root."
                        backup:
                          type: object
                          required:
                            - name
                          x-kubernetes-map-type: atomic
                          properties:
                            name:
                              type: string
                              description: The name of the object, in the same namespace.
                              maxLength: 253
                              x-kubernetes-validations:
                                - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                          description: "The client certificate of backup Jobs. Common name: root. Defaults to the operator's certificate."
                        connection:
                          type: object
                          required:
                            - name
                          x-kubernetes-map-type: atomic
                          properties:
                            name:
                              type: string
                              description: The name of the object, in the same namespace.
                              maxLength: 253
                              x-kubernetes-validations:
                                - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                          description: The client certificate for applications, which the operator copies to the Secret NAME-connection. If unset, that Secret is not created.
                    names:
                      type: array
                      description: Additional DNS names and IP addresses for the members' certificate, such as those of a load balancer.
                      maxItems: 32
                      x-kubernetes-list-type: set
                      items:
                        type: string
                        maxLength: 253
                        x-kubernetes-validations:
                          - rule: self.matches('^([*][.])?([0-9A-Za-z]([-0-9A-Za-z]{0,61}[0-9A-Za-z])?[.])*[0-9A-Za-z]([-0-9A-Za-z]{0,61}[0-9A-Za-z])?$') || self.matches('^[0-9a-fA-F]*:[0-9a-fA-F]*:[0-9a-fA-F:.]*$')
                            message: must be a DNS name, *.DOMAIN or an IP address, without a scheme or port
                  x-kubernetes-validations:
                    - rule: "!has(self.issuerRef) || !has(self.authoritySecretRef)"
                      message: "issuerRef and authoritySecretRef are mutually exclusive: set only one"
                    - rule: "!has(self.secrets) || (!has(self.issuerRef) && !has(self.authoritySecretRef))"
                      message: "secrets cannot be combined with issuerRef or authoritySecretRef: remove one of them"
                auth:
                  type: object
                  description: Client authentication. The common name of a client's certificate is its user name. Use EtcdUser resources to create users and their certificates. If unset, the operator does not change the authentication setting, and a new EtcdUser gets its Secret only if authentication is on.
                  required:
                    - enabled
                  properties:
                    enabled:
                      type: boolean
                      description: If true, each client may do only what its user's roles allow. Requires tls.mode Required. If false, every client has full access, also with the Secret of an EtcdUser.
                connectionUser:
                  type: object
                  description: The most that an EtcdUser named "client of NAME" may grant, and so every holder of the Secret NAME-connection. If unset, such a user keeps its rights and gains none.
                  properties:
                    permissions:
                      type: array
                      description: The keys that it may get access to.
                      maxItems: 64
                      x-kubernetes-list-type: atomic
                      items:
                        type: object
                        required:
                          - access
                        properties:
                          access:
                            type: string
                            description: The access to these keys. Watching requires read access, and deleting requires write access.
                            enum:
                              - Read
                              - Write
                              - ReadWrite
                          key:
                            type: string
                            minLength: 1
                            maxLength: 1024
                            description: A single key.
                          prefix:
                            type: string
                            minLength: 1
                            maxLength: 1024
                            description: All keys with this prefix, such as /shop/.
                          range:
                            type: object
                            description: A range of keys, in byte order.
                            required:
                              - from
                              - to
                            properties:
                              from:
                                type: string
                                minLength: 1
                                maxLength: 1024
                                description: The start of the range (inclusive).
                              to:
                                type: string
                                minLength: 1
                                maxLength: 1024
                                description: The end of the range (exclusive).
                            x-kubernetes-validations:
                              - rule: self.from < self.to
                                message: from must sort before to, or the range is empty
                          everything:
                            type: boolean
                            description: All keys.
                            x-kubernetes-validations:
                              - rule: self
                                message: everything must be true or omitted
                        x-kubernetes-validations:
                          - rule: "(has(self.key) ? 1 : 0) + (has(self.prefix) ? 1 : 0) + (has(self.range) ? 1 : 0) + (has(self.everything) ? 1 : 0) == 1"
                            message: a permission must set exactly one of key, prefix, range and everything
                    roles:
                      type: array
                      description: The roles that it may get. The role root allows everything.
                      maxItems: 32
                      x-kubernetes-list-type: set
                      items:
                        type: string
                        minLength: 1
                        maxLength: 256
                        x-kubernetes-validations:
                          - rule: "!self.startsWith('kvorum.io/etcduser/')"
                            message: "this role belongs to an EtcdUser: copy its permissions to spec.permissions instead"
                limits:
                  type: array
                  description: Quotas and rate limits for key prefixes and users. An entry without limits only measures usage. The first entry here or in audit.rules restarts the members once, and later changes restart nothing. See docs/operator/tenants.md.
                  maxItems: 2000
                  x-kubernetes-list-type: atomic
                  items:
                    type: object
                    properties:
                      prefix:
                        type: string
                        maxLength: 256
                        x-kubernetes-validations:
                          - rule: "!self.endsWith('*')"
                            message: "a prefix is not a pattern: remove the *"
                        description: Applies the limits to all keys with this prefix together. If prefixes nest, every entry applies.
                      eachUnder:
                        type: string
                        description: Gives each tenant under this prefix its own limits. With /tenants/, the tenants are /tenants/a/, /tenants/b/ and so on. An entry for a tenant's prefix replaces these limits for that tenant.
                        maxLength: 256
                        x-kubernetes-validations:
                          - rule: self.endsWith('/')
                            message: eachUnder must end with a slash, as in /tenants/
                      user:
                        type: string
                        minLength: 1
                        maxLength: 256
                        description: Applies the limits to the requests of this etcd user. It needs no EtcdUser.
                      bytes:
                        x-kubernetes-int-or-string: true
                        maxLength: 32
                        pattern: ^[0-9]+([.][0-9]+)?([KMGTP]i|[kMGTP])?$
                        minimum: 0
                        description: The quota on the size of the current keys and values, such as 500Mi. History does not count.
                      keys:
                        x-kubernetes-int-or-string: true
                        maxLength: 32
                        pattern: ^[0-9]+([.][0-9]+)?([KMGTP]i|[kMGTP])?$
                        minimum: 0
                        description: The quota on the number of keys.
                      requestsPerSecond:
                        x-kubernetes-int-or-string: true
                        maxLength: 32
                        pattern: ^[0-9]+([.][0-9]+)?([KMGTP]i|[kMGTP])?$
                        minimum: 1
                        description: The rate of requests that each member accepts.
                      readBytesPerSecond:
                        x-kubernetes-int-or-string: true
                        maxLength: 32
                        pattern: ^[0-9]+([.][0-9]+)?([KMGTP]i|[kMGTP])?$
                        minimum: 1
                        description: The rate at which each member returns data, such as 10Mi.
                      writeBytesPerSecond:
                        x-kubernetes-int-or-string: true
                        maxLength: 32
                        pattern: ^[0-9]+([.][0-9]+)?([KMGTP]i|[kMGTP])?$
                        minimum: 1
                        description: The rate at which each member accepts writes, such as 1Mi.
                      watches:
                        x-kubernetes-int-or-string: true
                        maxLength: 32
                        pattern: ^[0-9]+([.][0-9]+)?([KMGTP]i|[kMGTP])?$
                        minimum: 0
                        description: The maximum number of open watches on each member.
                      leases:
                        x-kubernetes-int-or-string: true
                        maxLength: 32
                        pattern: ^[0-9]+([.][0-9]+)?([KMGTP]i|[kMGTP])?$
                        minimum: 0
                        description: The maximum number of existing leases that each member grants to the user.
                    x-kubernetes-validations:
                      - rule: "(has(self.prefix) ? 1 : 0) + (has(self.eachUnder) ? 1 : 0) + (has(self.user) ? 1 : 0) == 1"
                        message: set exactly one of prefix, eachUnder and user
                      - rule: "!has(self.user) || !(has(self.bytes) || has(self.keys))"
                        message: "bytes and keys cannot apply to a user: set them in an entry for the user's prefix"
                      - rule: has(self.user) || !has(self.leases)
                        message: "leases cannot apply to a prefix: set it in an entry for the prefix's user"
                audit:
                  type: object
                  description: The audit log, which each member writes to its standard output. See docs/operator/tenants.md.
                  properties:
                    rules:
                      type: array
                      description: The calls to record. A call is recorded once if it matches all fields of any rule.
                      maxItems: 100
                      x-kubernetes-list-type: atomic
                      items:
                        type: object
                        required:
                          - operations
                        properties:
                          prefix:
                            type: string
                            maxLength: 256
                            x-kubernetes-validations:
                              - rule: "!self.endsWith('*')"
                                message: "a prefix is not a pattern: remove the *"
                            description: Matches only calls that concern a key with this prefix.
                          user:
                            type: string
                            minLength: 1
                            maxLength: 256
                            description: Matches only the calls of this etcd user.
                          operations:
                            type: array
                            description: The kinds of call to record.
                            minItems: 1
                            maxItems: 5
                            x-kubernetes-list-type: set
                            items:
                              type: string
                              enum:
                                - Read
                                - Write
                                - Admin
                                - Login
                                - Denied
                deletionPolicy:
                  type: string
                  description: What happens to the data when this object is deleted. Retain keeps the members' PVCs, Delete deletes them, and SnapshotThenDelete deletes them after a final backup.
                  enum:
                    - Retain
                    - Delete
                    - SnapshotThenDelete
                  default: Retain
                finalBackup:
                  type: object
                  description: The final backup for deletionPolicy SnapshotThenDelete.
                  required:
                    - storeRef
                  properties:
                    storeRef:
                      type: object
                      required:
                        - name
                      x-kubernetes-map-type: atomic
                      properties:
                        name:
                          type: string
                          description: The name of the object, in the same namespace.
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                              message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                      description: The EtcdBackupStore that stores the final backup.
                bootstrap:
                  type: object
                  description: The source of a new cluster's data.
                  x-kubernetes-validations:
                    - rule: has(self.restore) || has(self.adopt) || has(self.takeOver)
                      message: set restore to start from a snapshot, or adopt to reuse the volumes of a deleted cluster, or takeOver to join a running etcd
                    - rule: "!has(self.restore) || !has(self.takeOver)"
                      message: "restore and takeOver exclude each other: remove one"
                  properties:
                    adopt:
                      type: string
                      description: Adopts the volumes that a deleted EtcdCluster of the same name left behind. Set it to that cluster's UID, which is in the label kvorum.io/cluster-uid of its PVCs. The cluster's other objects are also adopted if they have no owner. If adopt is set, restore is ignored.
                      minLength: 1
                      maxLength: 63
                    takeOver:
                      type: object
                      description: Joins a running etcd in this namespace, and replaces its members. If its peers use TLS, spec.tls.authoritySecretRef must name their CA. Ignored if adopt is set.
                      required:
                        - endpoints
                      properties:
                        endpoints:
                          type: array
                          description: The client URLs, with their ports, such as http://etcd.shop.svc:2379.
                          minItems: 1
                          maxItems: 9
                          x-kubernetes-list-type: atomic
                          items:
                            type: string
                            maxLength: 300
                            pattern: ^https?://([A-Za-z0-9]([-A-Za-z0-9.]*[A-Za-z0-9])?|\[[0-9A-Fa-f:]+\]):[0-9]{1,5}/?$
                        userSecretRef:
                          type: object
                          required:
                            - name
                          x-kubernetes-map-type: atomic
                          properties:
                            name:
                              type: string
                              description: The name of the object, in the same namespace.
                              maxLength: 253
                              x-kubernetes-validations:
                                - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                          description: A Secret with the password of a user who has the role root. Its key username names the user, who is root by default. The Secret needs the label kvorum.io/external-etcd=true.
                        passwordKey:
                          type: string
                          description: The key of the password in that Secret.
                          default: password
                          maxLength: 253
                          pattern: ^[A-Za-z0-9_-][A-Za-z0-9._-]*$
                        tlsSecretRef:
                          type: object
                          required:
                            - name
                          x-kubernetes-map-type: atomic
                          properties:
                            name:
                              type: string
                              description: The name of the object, in the same namespace.
                              maxLength: 253
                              x-kubernetes-validations:
                                - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                          description: A Secret with a client certificate for the etcd in tls.crt and tls.key, and the CAs of its client port in ca.crt, which defaults to the CA of spec.tls.authoritySecretRef. The cluster then accepts every client certificate from the CA that signed tls.crt, or from the CAs in the optional key client-ca.crt. The Secret needs the label kvorum.io/external-etcd=true.
                        tlsServerName:
                          type: string
                          description: The DNS name or IP address that the etcd's certificate must have. Defaults to each endpoint's host.
                          maxLength: 253
                          pattern: ^[A-Za-z0-9:][-A-Za-z0-9.:]*$
                        peerCommonNames:
                          type: array
                          description: Common names of the etcd's peers, in addition to those of the certificates that its peer ports serve. If the etcd refuses the members' own name, they use the first one until the takeover ends.
                          minItems: 1
                          maxItems: 16
                          x-kubernetes-list-type: atomic
                          items:
                            type: string
                            maxLength: 253
                            pattern: ^[A-Za-z0-9_*]([-A-Za-z0-9_ .:*@/]{0,251}[A-Za-z0-9_])?$
                        goal:
                          type: string
                          description: What follows the join. Hold keeps both sets of members. Finish removes each of the etcd's members once you have stopped it. GiveBack removes this cluster's members.
                          enum:
                            - Hold
                            - Finish
                            - GiveBack
                          default: Hold
                    restore:
                      type: object
                      description: Bootstraps the cluster from a snapshot. An EtcdRestore sets this field for you.
                      required:
                        - storeRef
                        - key
                      properties:
                        storeRef:
                          type: object
                          required:
                            - name
                          x-kubernetes-map-type: atomic
                          properties:
                            name:
                              type: string
                              description: The name of the object, in the same namespace.
                              maxLength: 253
                              x-kubernetes-validations:
                                - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                          description: The EtcdBackupStore that holds the snapshot.
                        key:
                          type: string
                          description: The snapshot's key, relative to the store's prefix or path.
                          minLength: 1
                          maxLength: 1024
                        bumpRevision:
                          type: boolean
                          description: Unless this is false, the new cluster starts one billion revisions above the highest that is known of the original, and the older revisions count as compacted. Clients of the original then list again.
                        sha256:
                          type: string
                          description: The expected SHA-256 checksum of the snapshot. Not checked if unset.
                          maxLength: 64
                          x-kubernetes-validations:
                            - rule: self.matches('^[0-9a-f]{64}$')
                              message: must be 64 lower-case hex digits, as printed by sha256sum
                partner:
                  type: object
                  description: The other site of a primary and its standby. An EtcdCluster that is created with a partner joins it as the standby, and ignores bootstrap.restore and bootstrap.takeOver.
                  required:
                    - name
                    - namespace
                  properties:
                    name:
                      type: string
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      description: The name of the other site's EtcdCluster.
                    namespace:
                      type: string
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      description: Its namespace, in its own Kubernetes.
                    peers:
                      type: array
                      description: NetworkPolicy peers from which the other site's members and operator connect to the client and peer ports. If unset, these ports admit every source, because a load balancer hides the addresses. They always require a certificate. [] admits none.
                      maxItems: 32
                      x-kubernetes-list-type: atomic
                      items:
                        type: object
                        properties:
                          namespaceSelector:
                            type: object
                            x-kubernetes-map-type: atomic
                            properties:
                              matchLabels:
                                type: object
                                description: Labels that must all be present with these values.
                                maxProperties: 16
                                additionalProperties:
                                  type: string
                                  maxLength: 63
                              matchExpressions:
                                type: array
                                description: Label requirements that must all be met.
                                maxItems: 16
                                x-kubernetes-list-type: atomic
                                items:
                                  type: object
                                  required:
                                    - key
                                    - operator
                                  properties:
                                    key:
                                      type: string
                                      minLength: 1
                                      maxLength: 317
                                      description: The label key.
                                    operator:
                                      type: string
                                      description: How the label is compared with the values.
                                      enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                    values:
                                      type: array
                                      description: The values for the operators In and NotIn.
                                      maxItems: 32
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                        maxLength: 63
                            description: Selects namespaces by label. {} selects all namespaces. Defaults to the cluster's namespace.
                          podSelector:
                            type: object
                            x-kubernetes-map-type: atomic
                            properties:
                              matchLabels:
                                type: object
                                description: Labels that must all be present with these values.
                                maxProperties: 16
                                additionalProperties:
                                  type: string
                                  maxLength: 63
                              matchExpressions:
                                type: array
                                description: Label requirements that must all be met.
                                maxItems: 16
                                x-kubernetes-list-type: atomic
                                items:
                                  type: object
                                  required:
                                    - key
                                    - operator
                                  properties:
                                    key:
                                      type: string
                                      minLength: 1
                                      maxLength: 317
                                      description: The label key.
                                    operator:
                                      type: string
                                      description: How the label is compared with the values.
                                      enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                    values:
                                      type: array
                                      description: The values for the operators In and NotIn.
                                      maxItems: 32
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                        maxLength: 63
                            description: Selects pods by label. Selects all pods if unset or {}.
                          ipBlock:
                            type: object
                            description: An IP address range outside the Kubernetes cluster.
                            required:
                              - cidr
                            properties:
                              cidr:
                                type: string
                                description: The range in CIDR notation, such as 192.0.2.0/24 or 2001:db8::/64.
                                minLength: 1
                                maxLength: 64
                              except:
                                type: array
                                description: Ranges to exclude from cidr.
                                maxItems: 16
                                x-kubernetes-list-type: atomic
                                items:
                                  type: string
                                  minLength: 1
                                  maxLength: 64
                        x-kubernetes-validations:
                          - rule: has(self.ipBlock) != (has(self.podSelector) || has(self.namespaceSelector))
                            message: set either ipBlock alone, or one or both of podSelector and namespaceSelector
                    hosts:
                      type: array
                      description: The DNS names or IP addresses at which this site reaches the other site's pods, in the order of their ordinals. A pod without an entry is reached at POD.NAME-peers.NAMESPACE.svc. A change restarts this site's members, one at a time.
                      maxItems: 7
                      x-kubernetes-list-type: atomic
                      items:
                        type: string
                        maxLength: 253
                        pattern: ^([0-9A-Za-z][-0-9A-Za-z.]*|[0-9a-fA-F]*:[0-9a-fA-F]*:[0-9a-fA-F:.]*)$
                    switchover:
                      type: integer
                      format: int32
                      description: To make this standby the primary, set it to status.partner.switchovers plus one. Each number acts once, so it can stay in a manifest.
                recovery:
                  type: object
                  description: Rebuilds a cluster from one member after a permanent loss of quorum. On a standby, this is the failover. Writes that this member does not have are lost. The RecoveryPossible condition shows the values to set.
                  required:
                    - quorumLostAt
                  properties:
                    member:
                      type: string
                      description: The pod whose data the cluster keeps. Defaults to the one with the newest data.
                      minLength: 1
                      maxLength: 63
                    insteadOf:
                      type: string
                      description: If another pod has newer data than member, or its backup fails, the recovery waits until this field names that pod. Separate several pods with commas.
                      minLength: 1
                      maxLength: 512
                    quorumLostAt:
                      type: string
                      format: date-time
                      description: The value of status.quorumLostAt. It ties the request to the current outage, so a request left in a manifest has no effect in a later one.
                    storeRef:
                      type: object
                      required:
                        - name
                      x-kubernetes-map-type: atomic
                      properties:
                        name:
                          type: string
                          description: The name of the object, in the same namespace.
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                              message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                      description: The EtcdBackupStore that receives a snapshot of every surviving member before any pod is stopped. Without it, a standby promotes the member on its own volume. Any other cluster needs it.
                    attempt:
                      type: integer
                      format: int32
                      description: Increase this number to restart the recovery with new snapshots.
                      default: 1
                ignoreSuccessor:
                  type: string
                  description: "The ID of the cluster that has replaced this site in a failover. Set it only if that cluster is lost or stopped for good: this site then starts as a primary again, without that cluster's writes, and above its revisions."
                  maxLength: 16
                  pattern: ^[0-9a-f]+$
                paused:
                  type: boolean
                  description: If true, the operator makes no changes to the cluster. It still updates the status.
                  default: false
              x-kubernetes-validations:
                - rule: "!has(self.server.quotaBackendBytes) || !isQuantity(string(self.server.quotaBackendBytes)) || !isQuantity(string(self.storage.size)) || (quantity(string(self.server.quotaBackendBytes)).isGreaterThan(quantity('0')) && !quantity(string(self.server.quotaBackendBytes)).add(quantity(string(self.server.quotaBackendBytes))).isGreaterThan(quantity(string(self.storage.size))))"
                  message: "server.quotaBackendBytes must be greater than 0 and at most half of storage.size: lower the quota, or increase storage.size"
                  fieldPath: .server.quotaBackendBytes
                - rule: "!has(self.server.ioThreads) || !has(self.resources) || !has(self.resources.limits) || !('memory' in self.resources.limits) || !isQuantity(string(self.resources.limits['memory'])) || quantity(string(self.resources.limits['memory'])).sub(self.server.ioThreads * 52428800).compareTo(quantity('0')) >= 0"
                  message: "each I/O thread needs 50Mi of resources.limits.memory: use fewer threads, or increase the limit"
                  fieldPath: .server.ioThreads
                - rule: "!has(self.storage.autoGrow) || !has(self.server.quotaBackendBytes)"
                  message: "storage.autoGrow keeps the quota at half of the volume: remove server.quotaBackendBytes"
                  fieldPath: .storage.autoGrow
                - rule: self.deletionPolicy != 'SnapshotThenDelete' || has(self.finalBackup)
                  message: "deletionPolicy SnapshotThenDelete requires a backup store: set spec.finalBackup.storeRef.name, or choose another deletionPolicy"
                  fieldPath: .deletionPolicy
                - rule: "!has(self.auth) || !self.auth.enabled || !has(self.tls) || !has(self.tls.mode) || self.tls.mode == 'Required'"
                  message: "auth.enabled requires tls.mode Required, because the operator authenticates with a certificate: set tls.mode to Required, or auth.enabled to false"
                  fieldPath: .auth
                - rule: "!has(self.service) || self.service.type == 'ClusterIP' || (has(self.tls) && has(self.tls.mode))"
                  message: "a Service of type NodePort or LoadBalancer requires an explicit tls.mode: set Required, or Disabled to give full access to every client that can reach it"
                  fieldPath: .service
                - rule: (has(self.bootstrap) && has(self.bootstrap.restore)) == (has(oldSelf.bootstrap) && has(oldSelf.bootstrap.restore)) && (!has(self.bootstrap) || !has(self.bootstrap.restore) || self.bootstrap.restore == oldSelf.bootstrap.restore)
                  message: "bootstrap.restore is immutable after the cluster is created: create another EtcdCluster or an EtcdRestore"
                  fieldPath: .bootstrap
              description: The desired state of the cluster.
            status:
              type: object
              description: The observed state of the cluster.
              default:
                observedGeneration: -1
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                  description: The metadata.generation that this status is based on.
                replicas:
                  type: integer
                  format: int32
                  description: The number of pods, without those that only hold a kept volume.
                readyReplicas:
                  type: integer
                  format: int32
                  description: The number of pods that serve clients.
                selector:
                  type: string
                  maxLength: 4096
                  description: The label selector of the pods, for the scale subresource.
                voters:
                  type: integer
                  format: int32
                  description: The number of voting members. A standby counts the members that a switchover would make voters.
                learners:
                  type: integer
                  format: int32
                  description: The number of learners.
                volumeSize:
                  type: string
                  maxLength: 32
                  description: The capacity of the members' volumes. If they differ, the smallest. Absent until a PVC is bound.
                autoGrowSize:
                  type: string
                  maxLength: 4096
                  description: The volume size that spec.storage.autoGrow has reached. It remains when autoGrow is removed, so that new members get volumes of this size.
                risks:
                  type: array
                  description: The ways in which this cluster's setup is unfit for production, the worst first. None blocks anything.
                  maxItems: 32
                  x-kubernetes-list-type: atomic
                  items:
                    type: object
                    required:
                      - reason
                      - message
                    properties:
                      reason:
                        type: string
                        maxLength: 4096
                        description: A name for the risk, such as NoBackupSchedule.
                      message:
                        type: string
                        maxLength: 4096
                        description: The risk, and what to set.
                settings:
                  type: object
                  description: "The settings that the operator applies: those of the spec, and the cluster's defaults for the others."
                  required:
                    - compatibility
                    - tlsMode
                    - networkPolicy
                    - defragment
                    - protectSurvivors
                  properties:
                    compatibility:
                      type: string
                      enum:
                        - v3.6
                        - v3.7
                      description: The result for spec.server.compatibility.
                    autoCompaction:
                      type: object
                      description: The result for spec.server.autoCompaction. Absent if neither the spec nor a default sets it.
                      required:
                        - mode
                        - retention
                      properties:
                        mode:
                          type: string
                          description: Whether retention is a duration (Periodic) or a number of revisions (Revision).
                          enum:
                            - Periodic
                            - Revision
                        retention:
                          type: string
                          maxLength: 4096
                          description: How much history is kept.
                    requests:
                      type: object
                      description: The result for spec.resources.requests.
                      maxProperties: 18
                      additionalProperties:
                        type: string
                        maxLength: 32
                    tlsMode:
                      type: string
                      enum:
                        - Disabled
                        - Optional
                        - Required
                      description: The result for spec.tls.mode.
                    networkPolicy:
                      type: boolean
                      description: Whether the members get a NetworkPolicy.
                    defragment:
                      type: string
                      enum:
                        - Automatic
                        - Disabled
                      description: The result for spec.maintenance.defragment.
                    protectSurvivors:
                      type: boolean
                      description: The result for spec.disruption.protectSurvivors.
                defaults:
                  type: object
                  description: The defaults that the operator chose before the cluster had data. No upgrade changes them.
                  required:
                    - retention
                    - requests
                  properties:
                    retention:
                      type: string
                      maxLength: 4096
                      description: "The retention of the compaction: a duration, or a number of revisions. 0s is no compaction."
                    requests:
                      type: boolean
                      description: Whether the members get default resource requests.
                maintenance:
                  type: object
                  description: The maintenance settings in effect.
                  required:
                    - defragment
                  properties:
                    defragment:
                      type: string
                      enum:
                        - Automatic
                        - Disabled
                      description: Whether the operator defragments the members.
                clusterID:
                  type: string
                  maxLength: 4096
                  description: The cluster ID, in hex. Only an in-place restore or a recovery changes it.
                life:
                  type: string
                  maxLength: 4096
                  description: The incarnation of the cluster that the members' volumes belong to after an in-place restore. Until then, the incarnation is this object's UID.
                seeding:
                  type: object
                  description: Present while the operator creates, restores or recovers the cluster, or fails over. It starts one member, the seed, which all others then join.
                  required:
                    - cause
                    - source
                    - phase
                  properties:
                    cause:
                      type: string
                      description: Why the operator starts a cluster from one member. A recovery of a standby is a Failover.
                      enum:
                        - Create
                        - Restore
                        - Recovery
                        - Failover
                    source:
                      type: string
                      description: "What the seed starts with: nothing, a snapshot in a store, or the data on its own volume."
                      enum:
                        - Empty
                        - Snapshot
                        - Volume
                    phase:
                      type: string
                      description: "Stop: the pods stop. Preserve: Jobs back up volumes. Prepare: the new data is written. Permit: the seed starts. Serve: it has started. Retire: it serves, and the old volumes are backed up and deleted. Lost: it has stopped serving, and the old volumes are kept. RollBack: the previous data returns."
                      enum:
                        - Stop
                        - Preserve
                        - Prepare
                        - Permit
                        - Serve
                        - Retire
                        - Lost
                        - RollBack
                    parent:
                      type: object
                      description: The cluster whose data the first member started with, if the operator knows it.
                      required:
                        - clusterID
                      properties:
                        clusterID:
                          type: string
                          maxLength: 4096
                          description: The ID of that cluster, in hex.
                        revision:
                          type: integer
                          format: int64
                          description: The last revision of that cluster that the data includes.
                        member:
                          type: string
                          maxLength: 4096
                          description: For a recovery or a failover, the pod that had the data.
                    permit:
                      type: object
                      description: The pod that may start the seed. The operator records it before it sends the permit, so that only one pod receives it.
                      required:
                        - podUid
                        - grantedAt
                        - started
                      properties:
                        podUid:
                          type: string
                          maxLength: 4096
                          description: The UID of the pod.
                        grantedAt:
                          type: string
                          format: date-time
                          description: When the permit was granted.
                        started:
                          type: boolean
                          description: Whether the operator has seen the seed running.
                    request:
                      type: object
                      description: Present if the seeding replaces the cluster's data.
                      required:
                        - id
                        - startedAt
                      properties:
                        id:
                          type: string
                          maxLength: 4096
                          description: The UID of the EtcdRestore, or a unique name for a recovery.
                        recoveryID:
                          type: string
                          maxLength: 4096
                          description: For a recovery or a failover, the digest of the fields that requested it.
                        storeRef:
                          type: object
                          required:
                            - name
                          x-kubernetes-map-type: atomic
                          properties:
                            name:
                              type: string
                              description: The name of the object, in the same namespace.
                              maxLength: 253
                              x-kubernetes-validations:
                                - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                          description: The EtcdBackupStore that receives the backups of the replaced data.
                        startedAt:
                          type: string
                          format: date-time
                          description: When the replacement began.
                    ordinal:
                      type: integer
                      format: int64
                      description: In a replacement, the ordinal of the seed, once it is chosen.
                    snapshot:
                      type: object
                      description: In a replacement, the snapshot that the seed starts with.
                      required:
                        - storeRef
                        - key
                      properties:
                        storeRef:
                          type: object
                          required:
                            - name
                          x-kubernetes-map-type: atomic
                          properties:
                            name:
                              type: string
                              description: The name of the object, in the same namespace.
                              maxLength: 253
                              x-kubernetes-validations:
                                - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                          description: The EtcdBackupStore that holds it.
                        key:
                          type: string
                          maxLength: 4096
                          description: Its key in the store.
                        sha256:
                          type: string
                          maxLength: 4096
                          description: The SHA-256 checksum of the stored file.
                    wayBack:
                      type: object
                      description: The cluster that resumes if the request ends before the seed's permit.
                      required:
                        - clusterID
                      properties:
                        clusterID:
                          type: string
                          maxLength: 4096
                          description: Its ID, in hex.
                        life:
                          type: string
                          maxLength: 4096
                          description: Its status.life.
                    volumes:
                      type: array
                      description: The volumes from before the replacement. A volume without an entry stays.
                      maxItems: 32
                      x-kubernetes-list-type: atomic
                      items:
                        type: object
                        required:
                          - ordinal
                          - uid
                          - verdict
                        properties:
                          ordinal:
                            type: integer
                            format: int64
                            description: The ordinal of its pod.
                          uid:
                            type: string
                            maxLength: 4096
                            description: The UID of its PVC.
                          verdict:
                            type: string
                            description: "Empty: it holds no data. SavedWhole: a verified snapshot has all of it. Compared: the new data contains it. Removed: a healthy quorum has removed its member. Released: a person has given it up. With SavedPartly and Unknown, the volume stays."
                            enum:
                              - Empty
                              - SavedWhole
                              - Compared
                              - Removed
                              - Released
                              - SavedPartly
                              - Unknown
                          backup:
                            type: string
                            maxLength: 4096
                            description: The EtcdBackup that the verdict rests on.
                    oldCopyUID:
                      type: string
                      maxLength: 4096
                      description: In a failover in place, the PVC that becomes status.oldCopyUID.
                    failure:
                      type: object
                      description: Why a restore in place cannot succeed. Its EtcdRestore then fails.
                      required:
                        - reason
                        - message
                      properties:
                        reason:
                          type: string
                          maxLength: 4096
                          description: The reason of the EtcdRestore's condition.
                        message:
                          type: string
                          maxLength: 4096
                          description: The cause.
                  x-kubernetes-validations:
                    - rule: "!has(self.request) || has(self.ordinal) || self.phase in ['Stop', 'Preserve', 'RollBack']"
                      message: a replacement chooses its seed before the phase Prepare
                seed:
                  type: object
                  description: The operator moves this field into status.seeding.
                  required:
                    - podUid
                    - grantedAt
                    - started
                  properties:
                    podUid:
                      type: string
                      maxLength: 4096
                      description: The UID of the pod.
                    grantedAt:
                      type: string
                      format: date-time
                      description: When the permit was granted.
                    started:
                      type: boolean
                      description: Whether the operator has seen the seed running.
                restoring:
                  type: object
                  description: The operator moves this field into status.seeding.
                  required:
                    - restoreUID
                    - startedAt
                  properties:
                    restoreUID:
                      type: string
                      maxLength: 4096
                      description: The operator moves this field into status.seeding.
                    recoveryID:
                      type: string
                      maxLength: 4096
                      description: The operator moves this field into status.seeding.
                    volumes:
                      type: array
                      description: The operator moves this field into status.seeding.
                      maxItems: 32
                      items:
                        type: integer
                        format: int64
                        description: A pod ordinal.
                      x-kubernetes-list-type: atomic
                    replacedStoreRef:
                      type: object
                      required:
                        - name
                      x-kubernetes-map-type: atomic
                      properties:
                        name:
                          type: string
                          description: The name of the object, in the same namespace.
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                              message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                      description: The operator moves this field into status.seeding.
                    ordinal:
                      type: integer
                      format: int64
                      description: The operator moves this field into status.seeding.
                    promotes:
                      type: string
                      maxLength: 4096
                      description: The operator moves this field into status.seeding.
                    keeps:
                      type: string
                      maxLength: 4096
                      description: The operator moves this field into status.seeding.
                    compared:
                      type: array
                      description: The operator moves this field into status.seeding.
                      maxItems: 32
                      items:
                        type: integer
                        format: int64
                        description: A pod ordinal.
                      x-kubernetes-list-type: atomic
                    storeRef:
                      type: object
                      required:
                        - name
                      x-kubernetes-map-type: atomic
                      properties:
                        name:
                          type: string
                          description: The name of the object, in the same namespace.
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                              message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                      description: The operator moves this field into status.seeding.
                    key:
                      type: string
                      maxLength: 4096
                      description: The operator moves this field into status.seeding.
                    sha256:
                      type: string
                      maxLength: 4096
                      description: The operator moves this field into status.seeding.
                    startedAt:
                      type: string
                      format: date-time
                      description: The operator moves this field into status.seeding.
                    formerClusterID:
                      type: string
                      maxLength: 4096
                      description: The operator moves this field into status.seeding.
                    formerLife:
                      type: string
                      maxLength: 4096
                      description: The operator moves this field into status.seeding.
                lineage:
                  type: object
                  description: Where the data of status.clusterID came from. Absent if the cluster has adopted or joined its data.
                  required:
                    - cause
                  properties:
                    cause:
                      type: string
                      description: Why the operator starts a cluster from one member. A recovery of a standby is a Failover.
                      enum:
                        - Create
                        - Restore
                        - Recovery
                        - Failover
                    parent:
                      type: object
                      description: The cluster whose data the first member started with, if the operator knows it.
                      required:
                        - clusterID
                      properties:
                        clusterID:
                          type: string
                          maxLength: 4096
                          description: The ID of that cluster, in hex.
                        revision:
                          type: integer
                          format: int64
                          description: The last revision of that cluster that the data includes.
                        member:
                          type: string
                          maxLength: 4096
                          description: For a recovery or a failover, the pod that had the data.
                    ancestors:
                      type: array
                      description: The clusters that this one descends from, newest first. Its backups record them.
                      maxItems: 16
                      x-kubernetes-list-type: atomic
                      items:
                        type: object
                        required:
                          - id
                          - until
                        properties:
                          id:
                            type: string
                            maxLength: 4096
                            description: Its cluster ID in hex, or the UID of its EtcdCluster.
                          until:
                            type: string
                            format: date-time
                            description: When this cluster took its place.
                replacedData:
                  type: object
                  description: The snapshot of the data that the last in-place restore or recovery has replaced.
                  required:
                    - restoreUID
                    - backup
                    - revision
                  properties:
                    restoreUID:
                      type: string
                      maxLength: 4096
                      description: The UID of the EtcdRestore, or a unique name for a recovery.
                    backup:
                      type: string
                      maxLength: 4096
                      description: The EtcdBackup with the most advanced replaced data. Restore it to bring that data back.
                    revision:
                      type: integer
                      format: int64
                      description: The revision of that backup.
                oldCopyUID:
                  type: string
                  maxLength: 4096
                  description: After a failover in place, the UID of the PVC that keeps the standby's data until a second member has it.
                lastFailover:
                  type: object
                  description: The last failover that the data descends from. A restore in place removes it.
                  required:
                    - formerClusterID
                  properties:
                    formerClusterID:
                      type: string
                      maxLength: 4096
                      description: The ID of the cluster whose standby this site was, in hex.
                    revision:
                      type: integer
                      format: int64
                      description: The last revision of that cluster that the data includes.
                takeOver:
                  type: object
                  description: The state of the takeover. Absent until its checks have passed.
                  required:
                    - phase
                  properties:
                    phase:
                      type: string
                      description: The phase of the takeover. Finished and GivenBack end it.
                      enum:
                        - Joining
                        - Holding
                        - Finishing
                        - ReissuingCertificates
                        - Finished
                        - GivingBack
                        - GivenBack
                    anchorUID:
                      type: string
                      maxLength: 4096
                      description: The UID of the ConfigMap that also owns the cluster's objects during the takeover, so that they outlast a foreground deletion.
                    tls:
                      type: object
                      description: What the operator has learned about the etcd's TLS. Absent if the etcd needs no certificates.
                      properties:
                        clientCAs:
                          type: string
                          description: The CAs of the etcd's clients, in PEM. The cluster trusts them until its CA is rotated.
                          maxLength: 32768
                        peerURLs:
                          type: array
                          description: The peer URLs of the etcd's members, if they use TLS.
                          maxItems: 64
                          x-kubernetes-list-type: atomic
                          items:
                            type: string
                            maxLength: 4096
                        peerNames:
                          type: array
                          description: The common names of the etcd's members, which the peer ports admit during the takeover.
                          maxItems: 64
                          x-kubernetes-list-type: atomic
                          items:
                            type: string
                            maxLength: 4096
                        commonName:
                          type: string
                          maxLength: 4096
                          description: The common name of this cluster's members during the takeover, if the etcd refuses their own.
                    members:
                      type: array
                      description: The members that the etcd had at the start.
                      maxItems: 16
                      x-kubernetes-list-type: atomic
                      items:
                        type: object
                        required:
                          - id
                          - name
                          - clientURL
                        properties:
                          id:
                            type: string
                            maxLength: 4096
                            description: The member ID, in hex.
                          name:
                            type: string
                            maxLength: 4096
                            description: The member's name.
                          clientURL:
                            type: string
                            maxLength: 4096
                            description: The URL at which it responded.
                partner:
                  type: object
                  description: The state of the primary and its standby. Absent without a partner.
                  required:
                    - name
                    - namespace
                    - role
                  properties:
                    name:
                      type: string
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      description: The name of the other site's EtcdCluster.
                    namespace:
                      type: string
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      description: Its namespace, in its own Kubernetes.
                    role:
                      type: string
                      description: The role of this site. The primary has the voters, and both sites have some while they are Switching.
                      enum:
                        - Primary
                        - Standby
                        - Switching
                    switchovers:
                      type: integer
                      format: int32
                      description: The highest number that a switchover has used.
                    authRevision:
                      type: integer
                      format: int64
                      description: On a standby, the revision of the users and roles. The EtcdUsers are compared when it changes.
                    lagRevisions:
                      type: integer
                      format: int64
                      description: How many revisions the standby's newest member was behind the primary. Absent if no member of one site responds, or if the standby is not behind and is not known to share the primary's history.
                    missingUsers:
                      type: array
                      description: The first users that have a working EtcdUser in the other site, and none in this one.
                      maxItems: 20
                      x-kubernetes-list-type: atomic
                      items:
                        type: string
                        maxLength: 253
                    lastSyncTime:
                      type: string
                      format: date-time
                      description: A member of the standby has received every write that was acknowledged before this time.
                highestRevision:
                  type: integer
                  format: int64
                  description: The highest revision that the operator has recorded. An in-place restore starts well above it, even if all volumes are lost.
                quorumLostAt:
                  type: string
                  format: date-time
                  description: When the operator detected the loss of quorum, or a standby lost its primary. Absent while the cluster is available.
                leader:
                  type: string
                  maxLength: 4096
                  description: The pod that is the leader. Empty while the operator reaches none.
                version:
                  type: string
                  maxLength: 4096
                  description: The Kvorum version that the members run. If the versions differ, the lowest.
                etcdVersion:
                  type: string
                  maxLength: 4096
                  description: The etcd version that the members are compatible with. If the versions differ, the lowest.
                storageVersion:
                  type: string
                  maxLength: 4096
                  description: "The etcd storage version of the data: the highest among the members that respond."
                pinnedImage:
                  type: object
                  description: The last image other than the operator's that the spec has named and a member has run. It decides whether the operator's image may write a restore's data.
                  required:
                    - name
                    - dataFormat
                  properties:
                    name:
                      type: string
                      maxLength: 4096
                      description: The image.
                    dataFormat:
                      type: integer
                      format: int64
                      description: The data format that its members have reported.
                endpoints:
                  type: object
                  description: The addresses of the cluster.
                  required:
                    - client
                  properties:
                    client:
                      type: string
                      maxLength: 4096
                      description: The client URL inside the Kubernetes cluster, for example for etcdctl --endpoints.
                    external:
                      type: string
                      maxLength: 4096
                      description: "The client URLs outside the Kubernetes cluster: the load balancer's address, or the members' nodes with the node port. Absent if spec.service.type is ClusterIP or no address is assigned yet."
                protectSurvivors:
                  type: boolean
                  description: The value of spec.disruption.protectSurvivors if that is unset. It is decided at creation.
                restricted:
                  type: boolean
                  description: Whether the operator maintains a NetworkPolicy for the members, unless spec.access.networkPolicy is None.
                tls:
                  type: object
                  description: The state of TLS between clients and members.
                  required:
                    - mode
                  properties:
                    mode:
                      type: string
                      enum:
                        - Disabled
                        - Optional
                        - Required
                      description: "The TLS mode in effect across all members: Disabled while any member does not accept TLS, and Required while any member requires it."
                    plainConnections:
                      type: integer
                      format: int64
                      description: In mode Optional, the number of open plaintext client connections, which mode Required would close. Absent unless every member has responded.
                    notice:
                      type: string
                      maxLength: 4096
                      description: What an adoption changed for clients, such as a new CA. Shown until spec.bootstrap.adopt is removed.
                    renewalAt:
                      type: string
                      format: date-time
                      description: When the next automatic certificate renewal is due.
                    expiresAt:
                      type: string
                      format: date-time
                      description: When the first certificate expires unless it is renewed.
                    authorityChange:
                      type: string
                      description: "The phase of a CA rotation. Announcing: some Secrets do not trust the new CA yet. Introducing: all Secrets trust it, and applications have 90 days to load it. Retiring: the new CA signs certificates, and a previous CA is still trusted."
                      enum:
                        - Announcing
                        - Introducing
                        - Retiring
                auth:
                  type: object
                  description: The state of authentication. The operator checks it if spec.auth is set, if the cluster has EtcdUsers, before it disables TLS, and before a restore in place.
                  required:
                    - enabled
                  properties:
                    enabled:
                      type: boolean
                      description: Whether authentication is enabled.
                authFromStandby:
                  type: boolean
                  description: True from the time as a standby until spec.auth.enabled has matched the new primary's data. Meanwhile, the operator does not apply that field.
                deletedUsers:
                  type: array
                  description: The last users that were deleted with their EtcdUsers since this site became the primary. A failover deletes them in the standby too.
                  maxItems: 200
                  x-kubernetes-list-type: atomic
                  items:
                    type: string
                    maxLength: 253
                pendingAccess:
                  type: object
                  description: Present from the permit for restored data until its users and its authentication have been corrected. Meanwhile, a cluster with authentication refuses its clients.
                  required:
                    - life
                    - keepsAuth
                    - removesUsers
                  properties:
                    life:
                      type: string
                      maxLength: 4096
                      description: The incarnation of the restored data.
                    keepsAuth:
                      type: boolean
                      description: Whether the replaced data had authentication on.
                    removesUsers:
                      type: boolean
                      description: Whether a user is deleted if an EtcdUser made it, and that EtcdUser no longer exists.
                operation:
                  type: object
                  description: The operation in progress. The operator records it before acting, so that it can resume after a restart.
                  required:
                    - type
                    - phase
                    - target
                    - startedAt
                    - attempt
                  properties:
                    type:
                      type: string
                      description: The type of the operation.
                      enum:
                        - Bootstrap
                        - ScaleUp
                        - ScaleDown
                        - Replace
                        - Renew
                        - Rollout
                        - Hibernate
                        - Resume
                        - Delete
                    phase:
                      type: string
                      maxLength: 4096
                      description: The current step of the operation.
                    target:
                      type: string
                      maxLength: 4096
                      description: The affected pod, or the cluster's name if the operation affects all pods.
                    memberID:
                      type: string
                      maxLength: 4096
                      description: The ID of the affected member, in hex.
                    podUid:
                      type: string
                      maxLength: 4096
                      description: The UID of the pod that received the permit to join as this member.
                    startedAt:
                      type: string
                      format: date-time
                      description: When the operation started.
                    attempt:
                      type: integer
                      format: int32
                      description: The number of the current attempt at this step, starting at 1.
                members:
                  type: array
                  description: The members, one entry per pod.
                  maxItems: 32
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                  items:
                    type: object
                    required:
                      - name
                      - phase
                      - healthy
                    properties:
                      name:
                        type: string
                        maxLength: 4096
                        description: The name of the pod.
                      id:
                        type: string
                        maxLength: 4096
                        description: The member ID, in hex, as printed by etcdctl.
                      role:
                        type: string
                        description: The member's role. A Learner receives data but does not vote. Neither does a Follower of a standby.
                        enum:
                          - Leader
                          - Follower
                          - Learner
                      phase:
                        type: string
                        description: "Missing: the member has no pod. Unreachable: the pod does not respond. Waiting: the pod is waiting for a permit to start. Running: the member has started."
                        enum:
                          - Missing
                          - Unreachable
                          - Waiting
                          - Running
                      healthy:
                        type: boolean
                        description: Whether the member serves a linearizable read. A learner serves none, and is healthy if it has a leader.
                      healthUnknown:
                        type: boolean
                        description: True while the operator cannot reach the member, although its pod is ready. healthy is then false, and proves no failure.
                      impairment:
                        type: string
                        description: Present while the member sends its clients to the others. The value is the cause.
                        enum:
                          - NoLeader
                          - NoQuorum
                          - WalStalled
                          - StoreStalled
                      damage:
                        type: object
                        description: Present while the member has damaged data. It remains while the member does not respond.
                        required:
                          - since
                          - findings
                        properties:
                          since:
                            type: string
                            format: date-time
                            description: When the operator learned of the damage.
                          refusesToStart:
                            type: boolean
                            description: Whether the damage keeps the member from starting.
                          findings:
                            type: array
                            description: The first finding in each of the first four damaged files.
                            maxItems: 4
                            x-kubernetes-list-type: atomic
                            items:
                              type: object
                              required:
                                - file
                                - reason
                              properties:
                                file:
                                  type: string
                                  maxLength: 4096
                                  description: The path of the file in the pod.
                                reason:
                                  type: string
                                  maxLength: 4096
                                  description: What is wrong with the file.
                                key:
                                  type: string
                                  maxLength: 4096
                                  description: The key of the affected record, if it is known. A long key is cut off.
                                revision:
                                  type: integer
                                  format: int64
                                  description: The revision of the affected record, if it is known.
                      progress:
                        type: object
                        description: Present while the member loads its store, catches up or defragments.
                        required:
                          - step
                          - updatedAt
                        properties:
                          step:
                            type: string
                            description: What the member is doing.
                            enum:
                              - LoadingStore
                              - ReceivingSnapshot
                              - ImportingSnapshot
                              - ApplyingLog
                              - Defragmenting
                          doneBytes:
                            type: integer
                            format: int64
                            description: The bytes that this step has processed.
                          totalBytes:
                            type: integer
                            format: int64
                            description: For ReceivingSnapshot, the size of the snapshot.
                          remainingEntries:
                            type: integer
                            format: int64
                            description: For ApplyingLog, the number of entries by which the member is behind the leader.
                          updatedAt:
                            type: string
                            format: date-time
                            description: When the step or its figures last changed. The figures change at most every five seconds.
                      node:
                        type: string
                        maxLength: 4096
                        description: The node of the pod. While the pod has none, the node that its volume is tied to.
                      goneNode:
                        type: object
                        description: Present while the member's volume is tied to a Node that does not exist.
                        required:
                          - name
                          - since
                        properties:
                          name:
                            type: string
                            maxLength: 4096
                            description: The name by which the volume refers to the node.
                          since:
                            type: string
                            format: date-time
                            description: When the operator found the Node missing. spec.autoReplace.nodeGoneFor counts from this time.
                      volume:
                        type: object
                        description: Present while the pod has no member, if its volume may be deleted.
                        required:
                          - uid
                          - verdict
                        properties:
                          uid:
                            type: string
                            maxLength: 4096
                            description: The UID of the PVC.
                          verdict:
                            type: string
                            description: "Empty: it holds no data. SavedWhole: a verified snapshot has all of it. Compared: the new data contains it. Removed: a healthy quorum has removed its member. Released: a person has given it up. With SavedPartly and Unknown, the volume stays."
                            enum:
                              - Empty
                              - SavedWhole
                              - Compared
                              - Removed
                              - Released
                              - SavedPartly
                              - Unknown
                      version:
                        type: string
                        maxLength: 4096
                        description: The Kvorum version that the member runs.
                      dataFormat:
                        type: integer
                        format: int64
                        description: "The format of the running member's data directory: 4, or 1 to 3 with an older image. Absent if the member is not running, or if the operator cannot log in to it."
                      dbSizeBytes:
                        type: integer
                        format: int64
                        description: The size of the member's database in bytes.
                      dbSizeInUseBytes:
                        type: integer
                        format: int64
                        description: The size of the member's database in bytes, excluding space that defragmentation would free.
                      volumeFreeBytes:
                        type: integer
                        format: int64
                        description: The free space on the member's volume in bytes, rounded up to two significant digits.
                      revision:
                        type: integer
                        format: int64
                        description: The member's revision. Without a quorum, this is the last recorded value.
                      lastContactTime:
                        type: string
                        format: date-time
                        description: When the operator found that the member had lost contact with the quorum. Absent while the member is healthy.
                      survivor:
                        type: object
                        description: Present if a recovery can rebuild the cluster from this member, while RecoveryPossible is True.
                        required:
                          - rank
                          - message
                        properties:
                          rank:
                            type: integer
                            format: int32
                            description: The member's place among the survivors. The one with the most recent data has rank 1.
                          message:
                            type: string
                            maxLength: 4096
                            description: The data that the member has, and the revisions that a recovery from it would lose.
                          insteadOf:
                            type: string
                            maxLength: 4096
                            description: The pods with newer data. A request that names this member must give them up in insteadOf.
                          needsStore:
                            type: boolean
                            description: True if only a request with storeRef can continue from this member.
                      raftTerm:
                        type: integer
                        format: int64
                        description: The member's Raft term.
                      raftIndex:
                        type: integer
                        format: int64
                        description: The index of the last committed entry in the member's Raft log.
                      reason:
                        type: string
                        maxLength: 4096
                        description: Why the member is not healthy, as a condition's reason. Absent while it only joins, leaves or lacks a quorum.
                      message:
                        type: string
                        maxLength: 4096
                        description: Why the member is unhealthy, or what it is waiting for.
                      lastTransitionTime:
                        type: string
                        format: date-time
                        description: When the phase last changed.
                lastBackup:
                  type: object
                  description: The most recent successful backup.
                  required:
                    - name
                    - revision
                    - time
                  properties:
                    name:
                      type: string
                      maxLength: 4096
                      description: The name of the EtcdBackup.
                    revision:
                      type: integer
                      format: int64
                      description: The revision of the snapshot.
                    time:
                      type: string
                      format: date-time
                      description: When the backup completed.
                conditions:
                  type: array
                  description: The latest observations of the object's state, one per condition type.
                  maxItems: 36
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
                  items:
                    type: object
                    required:
                      - type
                      - status
                      - lastTransitionTime
                      - reason
                      - message
                    properties:
                      type:
                        type: string
                        description: The type of the condition, in CamelCase.
                        maxLength: 316
                      status:
                        type: string
                        description: "The status of the condition: True, False or Unknown."
                        enum:
                          - "True"
                          - "False"
                          - Unknown
                      observedGeneration:
                        type: integer
                        format: int64
                        description: The metadata.generation that the condition is based on. If it is older than the current one, the condition is out of date.
                      lastTransitionTime:
                        type: string
                        format: date-time
                        description: When the status last changed.
                      reason:
                        type: string
                        description: A machine-readable reason for the status, in CamelCase.
                        maxLength: 128
                      message:
                        type: string
                        description: A human-readable explanation of the status.
                        maxLength: 4096
              x-kubernetes-validations:
                - rule: "!has(oldSelf.clusterID) || (has(self.clusterID) ? self.clusterID == oldSelf.clusterID : (has(self.seeding) && has(self.seeding.request) && !has(oldSelf.seeding)) || (has(self.takeOver) && self.takeOver.phase == 'GivenBack'))"
                  message: clusterID can change only when an in-place restore or a recovery starts, because it identifies the cluster's data
                  fieldPath: .clusterID
          x-kubernetes-validations:
            - rule: self.metadata.name.size() <= 52 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
              message: "the name of an EtcdCluster must have at most 52 characters (lower-case letters, digits and '-') and start with a letter: the names of its pods and Services are derived from it, such as NAME-0 and NAME-client"
            - rule: "!(has(self.status) && has(self.status.takeOver) && !(self.status.takeOver.phase in ['Finished', 'GivenBack'])) || (has(self.spec.bootstrap) && has(self.spec.bootstrap.takeOver) && !has(self.spec.recovery) && has(self.spec.tls) && has(self.spec.tls.mode) && (has(self.status.takeOver.tls) && has(self.status.takeOver.tls.peerURLs) ? self.spec.tls.mode != 'Disabled' && has(self.spec.tls.authoritySecretRef) : self.spec.tls.mode != 'Required'))"
              message: "a takeover is in progress: until it has finished or given back, keep bootstrap.takeOver and tls.mode, and do not set recovery. If the etcd's peers use TLS, keep tls.authoritySecretRef and do not disable TLS. Otherwise do not require TLS"
            - rule: "!has(self.spec.partner) || self.spec.partner.name != self.metadata.name"
              message: the two sites need different names, because their members are named after them
            - rule: "!has(self.spec.partner) || (has(self.spec.tls) && has(self.spec.tls.mode) && self.spec.tls.mode == 'Required' && (has(self.spec.tls.authoritySecretRef) || has(self.spec.tls.secrets)))"
              message: "both sites need TLS from one CA: set tls.mode to Required, and set tls.authoritySecretRef or tls.secrets"
            - rule: "!(has(self.status) && has(self.status.partner) && has(self.status.clusterID)) || !has(self.spec.partner) || (self.spec.partner.name == self.status.partner.name && self.spec.partner.__namespace__ == self.status.partner.__namespace__)"
              message: to change the partner, remove spec.partner first, and wait until status.partner is gone
            - rule: "!(has(self.status) && has(self.status.partner) && has(self.status.clusterID)) || has(self.spec.partner) || !has(oldSelf.spec.partner) || self.status.partner.role == 'Primary'"
              message: "a standby cannot run without its partner: switch over or fail over first, or delete this EtcdCluster"
            - rule: "!(self.metadata.name in ['default', 'kubernetes']) || has(self.status) || (has(self.spec.bootstrap) && has(self.spec.bootstrap.adopt))"
              message: "a new EtcdCluster cannot be named default or kubernetes, because Kubernetes uses these names for its own objects: choose another name, or set spec.bootstrap.adopt to adopt a deleted cluster"
            - rule: (has(self.spec.storage.renewal) && self.spec.storage.renewal == 'Automatic') || self.spec.storage.size == oldSelf.spec.storage.size || !has(oldSelf.status) || !has(oldSelf.status.volumeSize) || !isQuantity(oldSelf.status.volumeSize) || !isQuantity(string(self.spec.storage.size)) || !quantity(string(self.spec.storage.size)).isLessThan(quantity(oldSelf.status.volumeSize)) || (isQuantity(string(oldSelf.spec.storage.size)) && !quantity(string(self.spec.storage.size)).isLessThan(quantity(string(oldSelf.spec.storage.size)))) || (has(self.spec.storage.autoGrow) && isQuantity(string(self.spec.storage.autoGrow.limit)) && !quantity(string(self.spec.storage.autoGrow.limit)).isLessThan(quantity(oldSelf.status.volumeSize)))
              message: "storage.size must not be less than the current volume size, because volumes cannot shrink: use status.volumeSize or more, or set storage.renewal to Automatic to replace the volumes"
              fieldPath: .spec.storage.size
            - rule: "!(has(self.spec.storage.renewal) && self.spec.storage.renewal == 'Automatic') || has(self.spec.storage.autoGrow) || !has(oldSelf.status) || !has(oldSelf.status.members) || !isQuantity(string(self.spec.storage.size)) || !isQuantity(string(oldSelf.spec.storage.size)) || !quantity(string(self.spec.storage.size)).isLessThan(quantity(string(oldSelf.spec.storage.size))) || (has(oldSelf.status.volumeSize) && isQuantity(oldSelf.status.volumeSize) && !quantity(string(self.spec.storage.size)).isLessThan(quantity(oldSelf.status.volumeSize))) || [quantity(string(self.spec.storage.size)).asApproximateFloat()].all(wanted, oldSelf.status.members.all(m, !has(m.dbSizeInUseBytes) || double(m.dbSizeInUseBytes) * 2.5 < wanted))"
              message: "the data does not fit into storage.size: use at least 2.5 times the dbSizeInUseBytes in status.members, or delete keys and compact first"
              fieldPath: .spec.storage.size
            - rule: "!(has(self.spec.server.compatibility) && self.spec.server.compatibility == 'v3.6') || (has(oldSelf.spec.server.compatibility) && oldSelf.spec.server.compatibility == 'v3.6') || !has(self.status) || !has(self.status.storageVersion) || self.status.storageVersion != '3.7.0'"
              message: "the storage version is 3.7: run `etcdctl downgrade enable 3.6` and wait until status.storageVersion is 3.6.0"
              fieldPath: .spec.server.compatibility
            - rule: "!(has(self.spec.server.extraArgs) && self.spec.server.extraArgs.exists(a, a.name in ['policy-file', 'audit-log-file'])) || has(self.status)"
              message: "--policy-file and --audit-log-file are managed by the operator: remove them, and use spec.limits and spec.audit"
              fieldPath: .spec.server.extraArgs
            - rule: "!(has(self.spec.server.extraArgs) && self.spec.server.extraArgs.exists(a, a.name in ['policy-file', 'audit-log-file'])) || (has(oldSelf.spec.server.extraArgs) && oldSelf.spec.server.extraArgs.exists(a, a.name in ['policy-file', 'audit-log-file']))"
              message: "--policy-file and --audit-log-file are managed by the operator: remove them, and use spec.limits and spec.audit"
              fieldPath: .spec.server.extraArgs
      subresources:
        status: {}
        scale:
          specReplicasPath: .spec.replicas
          statusReplicasPath: .status.replicas
          labelSelectorPath: .status.selector
      additionalPrinterColumns:
        - name: Replicas
          type: integer
          jsonPath: .spec.replicas
          description: The desired number of members.
        - name: Ready
          type: integer
          jsonPath: .status.readyReplicas
          description: The number of members that serve clients.
        - name: Leader
          type: string
          jsonPath: .status.leader
          description: The pod that is the leader.
        - name: Version
          type: string
          jsonPath: .status.version
          description: The Kvorum version.
        - name: Available
          type: string
          jsonPath: .status.conditions[?(@.type=="Available")].status
          description: The cluster serves linearizable reads and writes. Unknown while the operator cannot reach the members.
        - name: Degraded
          type: string
          jsonPath: .status.conditions[?(@.type=="Degraded")].status
          description: A member is unhealthy or unreachable, or the cluster needs manual intervention.
        - name: Operation
          type: string
          jsonPath: .status.operation.type
          description: The operation in progress.
        - name: LastBackup
          type: date
          jsonPath: .status.lastBackup.time
          description: Time since the last backup.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since the object was created.
        - name: Endpoint
          type: string
          jsonPath: .status.endpoints.client
          description: The client URL.
          priority: 1
        - name: Message
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].message
          description: The message of the Ready condition.
          priority: 1
{{- end }}
