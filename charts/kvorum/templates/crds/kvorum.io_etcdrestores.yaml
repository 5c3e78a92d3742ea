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
  name: etcdrestores.kvorum.io
spec:
  group: kvorum.io
  scope: Namespaced
  names:
    kind: EtcdRestore
    listKind: EtcdRestoreList
    plural: etcdrestores
    singular: etcdrestore
    categories:
      - kvorum
  versions:
    - name: v1alpha1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          description: EtcdRestore restores a snapshot into a new or an existing cluster.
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
              description: The data to restore and the target cluster. Immutable.
              required:
                - source
                - clusterName
              properties:
                source:
                  type: object
                  description: "The data to restore: an EtcdBackup, a snapshot in a store (including one taken by etcd), or a cluster's latest backup in a store."
                  properties:
                    backupRef:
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
                      description: The EtcdBackup to restore.
                    snapshot:
                      type: object
                      description: A snapshot, identified by its store and key.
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
                    latest:
                      type: object
                      description: The latest backup of a cluster in a store, even if it was taken in another Kubernetes cluster. status.snapshot shows which backup was chosen.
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
                          description: The EtcdBackupStore that holds the backups.
                        clusterName:
                          type: string
                          description: The name of the cluster that was backed up. Defaults to spec.clusterName.
                          maxLength: 253
                        namespace:
                          type: string
                          description: The namespace of the cluster that was backed up. Defaults to this object's namespace.
                          maxLength: 63
                        clusterUID:
                          type: string
                          description: The UID of the EtcdCluster, if several clusters have had the same name. Required unless one of them descends from the others.
                          maxLength: 64
                  x-kubernetes-validations:
                    - rule: "(has(self.backupRef) ? 1 : 0) + (has(self.snapshot) ? 1 : 0) + (has(self.latest) ? 1 : 0) == 1"
                      message: set exactly one of source.backupRef, source.snapshot and source.latest
                clusterName:
                  type: string
                  description: The name of the target EtcdCluster. It must not exist yet, unless inPlace is true.
                  maxLength: 253
                  x-kubernetes-validations:
                    - rule: self.size() <= 52 && self.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
                      message: "clusterName must be a valid EtcdCluster name: at most 52 lower-case letters, digits and '-', starting with a letter"
                inPlace:
                  type: boolean
                  description: Restore into an existing EtcdCluster and replace its data. The cluster keeps its name, Services and spec, and is unavailable during the restore. The template is ignored.
                  default: false
                replacedData:
                  type: object
                  description: What a restore in place does with the cluster's current data. By default, it saves a snapshot in the source's store, and fails if that is not possible.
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
                      description: The EtcdBackupStore that receives the snapshot.
                    discard:
                      type: boolean
                      description: If true, deletes the current data without a snapshot.
                  x-kubernetes-validations:
                    - rule: "!has(self.storeRef) || !has(self.discard) || !self.discard"
                      message: set replacedData.storeRef to save the current data, or replacedData.discard to delete it, but not both
                bumpRevision:
                  type: boolean
                  description: Unless this is false, the new cluster starts one billion revisions above the highest that is known of the original, and the older revisions count as compacted. Clients of the original then list again. A restore in place always does this.
                template:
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
                  description: The spec of the new cluster, with the fields of EtcdCluster.spec except bootstrap, recovery and paused.
                  default:
                    replicas: 3
                    image:
                      pullPolicy: IfNotPresent
                    storage:
                      size: 10Gi
                    server:
                      heartbeatInterval: 100ms
                      electionTimeout: 1s
                    scheduling:
                      podAntiAffinity: Preferred
                    disruption:
                      podDisruptionBudget: Auto
                      unhealthyPodEvictionPolicy: AlwaysAllow
                    deletionPolicy: Retain
              x-kubernetes-validations:
                - rule: self.source == oldSelf.source && self.clusterName == oldSelf.clusterName && self.template == oldSelf.template && self.inPlace == oldSelf.inPlace && (has(self.bumpRevision) && self.bumpRevision) == (has(oldSelf.bumpRevision) && oldSelf.bumpRevision) && has(self.replacedData) == has(oldSelf.replacedData) && (!has(self.replacedData) || self.replacedData == oldSelf.replacedData)
                  message: "an EtcdRestore is immutable: create another one, or edit the EtcdCluster that it created"
            status:
              type: object
              description: The observed state of the restore.
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                  description: The metadata.generation that this status is based on.
                phase:
                  type: string
                  description: "The phase of the restore. Validating: the operator checks the source. Fetching: a Job restores the snapshot to the first member's volume. Seeding: the first member starts. Joining: the other members join. Verifying: the operator compares the data with the source."
                  enum:
                    - Validating
                    - Fetching
                    - Seeding
                    - Joining
                    - Verifying
                    - Completed
                    - Failed
                clusterUID:
                  type: string
                  maxLength: 4096
                  description: The UID of the target EtcdCluster.
                snapshot:
                  type: object
                  description: The snapshot that spec.source resolved to.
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
                      maxLength: 4096
                      description: The snapshot's key in the bucket, or its path in the volume.
                    sha256:
                      type: string
                      maxLength: 4096
                      description: The SHA-256 checksum of the stored snapshot.
                    revision:
                      type: integer
                      format: int64
                      description: The revision of the snapshot.
                    sizeBytes:
                      type: integer
                      format: int64
                      description: The size of the stored snapshot in bytes.
                    uncompressedBytes:
                      type: integer
                      format: int64
                      description: For a compressed snapshot, its size in bytes before the compression.
                    clusterID:
                      type: string
                      maxLength: 4096
                      description: The ID of the cluster that the snapshot was taken from, in hex.
                    member:
                      type: string
                      maxLength: 4096
                      description: The pod that the snapshot was taken from, if the backup named a member and did not require a quorum.
                restoredRevision:
                  type: integer
                  format: int64
                  description: The revision at which the restored cluster started.
                replacedData:
                  type: object
                  description: The snapshot of the data that a restore in place has replaced.
                  required:
                    - backup
                    - revision
                  properties:
                    backup:
                      type: string
                      maxLength: 4096
                      description: The EtcdBackup with the most advanced replaced data. Restore it to bring that data back.
                    revision:
                      type: integer
                      format: int64
                      description: The revision of that backup.
                startedAt:
                  type: string
                  format: date-time
                  description: When the restore started.
                completedAt:
                  type: string
                  format: date-time
                  description: When the restore completed.
                progress:
                  type: object
                  description: The progress of the running Job. A short Job reports none.
                  required:
                    - step
                    - doneBytes
                  properties:
                    step:
                      type: string
                      description: What the Job is doing with the snapshot.
                      enum:
                        - Preparing
                        - Receiving
                        - Building
                        - Checking
                        - Compressing
                        - Encrypting
                        - Uploading
                        - Downloading
                        - Decrypting
                        - Decompressing
                        - Restoring
                    doneBytes:
                      type: integer
                      format: int64
                      description: The bytes that this step has processed. A step without totalBytes may read them more than once.
                    totalBytes:
                      type: integer
                      format: int64
                      description: The bytes that this step will process, if that is known.
                message:
                  type: string
                  maxLength: 4096
                  description: What the restore is waiting for, or why it failed.
                conditions:
                  type: array
                  description: The latest observations of the object's state, one per condition type.
                  maxItems: 16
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
            - rule: self.metadata.name.size() <= 63 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
              message: "the name of an EtcdRestore must have at most 63 characters (lower-case letters, digits and '-') and start with a letter: the name is used as a label value"
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Cluster
          type: string
          jsonPath: .spec.clusterName
          description: The target cluster.
        - name: Phase
          type: string
          jsonPath: .status.phase
          description: The phase of the restore.
        - name: Revision
          type: integer
          jsonPath: .status.restoredRevision
          description: The revision at which the restored cluster started.
        - name: Message
          type: string
          jsonPath: .status.message
          description: What the restore is waiting for, or why it failed.
          priority: 1
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since the object was created.
{{- end }}
