# Generated from operator/types by `npm run generate`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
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
          description: A cluster of Kvorum servers, which any etcd client can talk to.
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
                  description: "Number of members, 0 to 7. 0 hibernates the cluster: no pods run, data and identity are kept."
                  default: 3
                  x-kubernetes-validations:
                    - rule: self >= 0 && self <= 7
                      message: "replicas must be 0 to 7: write 1, 3 or 5, or 0 to hibernate the cluster with its data kept"
                version:
                  type: string
                  description: Release of Kvorum that the members run, which is the image's tag. The operator's own when left out.
                  maxLength: 64
                  x-kubernetes-validations:
                    - rule: self.matches('^[0-9]+[.][0-9]+[.][0-9]+(-[0-9A-Za-z.-]+)?$')
                      message: must be a release of Kvorum such as 0.2.0; leave it out to run the operator's own
                image:
                  type: object
                  description: Image of the members; the operator's own when left out.
                  default:
                    pullPolicy: IfNotPresent
                  properties:
                    repository:
                      type: string
                      description: Repository without tag, such as registry.example.com/kvorum. The operator's own when left out.
                      minLength: 1
                      maxLength: 255
                      x-kubernetes-validations:
                        - rule: "!self.contains('@') && self.matches('^[a-zA-Z0-9.-]+(:[0-9]+)?(/[a-z0-9._-]+)*$') && !self.matches('^[^/]*:[0-9]+$')"
                          message: "must be a repository alone: write the tag as spec.version and the digest as spec.image.digest"
                    digest:
                      type: string
                      description: "Exact image, whatever the tag says: sha256: and 64 hex digits."
                      maxLength: 71
                      x-kubernetes-validations:
                        - rule: self.matches('^sha256:[0-9a-f]{64}$')
                          message: "must be sha256: and 64 lower-case hex digits, as `docker images --digests` prints it"
                    pullPolicy:
                      type: string
                      description: When a node pulls the image.
                      enum:
                        - IfNotPresent
                        - Always
                        - Never
                      default: IfNotPresent
                    pullSecrets:
                      type: array
                      description: Secrets with which the image is pulled.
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
                            description: Name of the Secret.
                            minLength: 1
                            maxLength: 253
                storage:
                  type: object
                  description: The volume of each member.
                  default:
                    size: 10Gi
                  properties:
                    size:
                      x-kubernetes-int-or-string: true
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('256Mi'))
                          message: "storage.size must be a quantity of at least 256Mi, such as 10Gi: the log alone takes 128Mi"
                      description: "Size of the volume. It may grow later, if the StorageClass lets it. Volumes never shrink: less than they have is refused."
                      default: 10Gi
                    storageClassName:
                      type: string
                      description: StorageClass of the volumes; the default class when left out.
                      maxLength: 253
                  x-kubernetes-validations:
                    - rule: "(has(self.storageClassName) ? self.storageClassName : '') == (has(oldSelf.storageClassName) ? oldSelf.storageClassName : '')"
                      message: "storage.storageClassName cannot change: write the former one, or restore a backup into a cluster with another class"
                      fieldPath: .storageClassName
                server:
                  type: object
                  description: How the server runs.
                  default:
                    heartbeatInterval: 100ms
                    electionTimeout: 1s
                  properties:
                    compatibility:
                      type: string
                      description: The release of etcd that members stand in for. When left out, a new cluster gets 3.7 and an existing one stays as it is.
                      enum:
                        - v3.6
                        - v3.7
                    quotaBackendBytes:
                      x-kubernetes-int-or-string: true
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: isQuantity(string(self))
                          message: must be a quantity such as 500m, 2, 512Mi or 10Gi
                      description: "Size of the data at which writes are refused, at most half of storage.size: a member that catches up holds the old data and the new for a while. Half of storage.size, and at most 8Gi, when left out."
                    autoCompaction:
                      type: object
                      description: What history to keep. Without it all history is kept until a client compacts (kube-apiserver does).
                      required:
                        - retention
                      properties:
                        mode:
                          type: string
                          description: Whether history is measured as a time or as a number of revisions.
                          enum:
                            - Periodic
                            - Revision
                          default: Periodic
                        retention:
                          type: string
                          description: "What to keep: a duration such as 1h with mode Periodic, a number of revisions with mode Revision."
                          maxLength: 32
                      x-kubernetes-validations:
                        - rule: self.mode != 'Periodic' || self.retention.matches('^([0-9]+([.][0-9]+)?(ms|s|m|h))+$')
                          message: autoCompaction.retention must be a duration such as 30m or 1h with mode Periodic
                          fieldPath: .retention
                        - rule: self.mode != 'Revision' || self.retention.matches('^[1-9][0-9]{0,14}$')
                          message: autoCompaction.retention must be a number of revisions such as 10000 with mode Revision
                          fieldPath: .retention
                    snapshotCount:
                      type: integer
                      format: int64
                      description: Applied entries after which the log is covered by a new snapshot; 10000 when left out.
                      x-kubernetes-validations:
                        - rule: self >= 100 && self <= 10000000
                          message: snapshotCount must be 100 to 10000000; 10000 suits most
                    heartbeatInterval:
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: self.matches('^([0-9]+([.][0-9]+)?(ms|s|m|h))+$')
                          message: must be a duration such as 100ms, 30s, 5m or 720h
                      description: "Time between two heartbeats of the leader: about one round trip between members."
                      default: 100ms
                    electionTimeout:
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: self.matches('^([0-9]+([.][0-9]+)?(ms|s|m|h))+$')
                          message: must be a duration such as 100ms, 30s, 5m or 720h
                      description: "Time without a leader before an election: ten round trips between members, at most 50s."
                      default: 1s
                    extraArgs:
                      type: array
                      description: More flags for the server, for those that have no field here. See the reference of the server's flags.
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
                            description: Name of the flag without dashes, such as max-txn-ops.
                            maxLength: 64
                            x-kubernetes-validations:
                              - rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                                message: must be the name of a flag without leading dashes and without its value, such as max-txn-ops
                          value:
                            type: string
                            description: Value of the flag, such as 256 or true.
                            maxLength: 1024
                        x-kubernetes-validations:
                          - rule: "!(self.name in {'heartbeat-interval': 'spec.server.heartbeatInterval', 'election-timeout': 'spec.server.electionTimeout', 'quota-backend-bytes': 'spec.server.quotaBackendBytes', 'snapshot-count': 'spec.server.snapshotCount', 'auto-compaction-mode': 'spec.server.autoCompaction.mode', 'auto-compaction-retention': 'spec.server.autoCompaction.retention'})"
                            message: "this flag has a field of its own in spec.server: write that instead"
                            messageExpression: "'--' + self.name + ' has a field of its own: write ' + {'heartbeat-interval': 'spec.server.heartbeatInterval', 'election-timeout': 'spec.server.electionTimeout', 'quota-backend-bytes': 'spec.server.quotaBackendBytes', 'snapshot-count': 'spec.server.snapshotCount', 'auto-compaction-mode': 'spec.server.autoCompaction.mode', 'auto-compaction-retention': 'spec.server.autoCompaction.retention'}[self.name] + ' instead'"
                            fieldPath: .name
                          - rule: "!(self.name in ['name', 'data-dir', 'wal-dir', 'config-file', 'listen-peer-urls', 'listen-client-urls', 'listen-client-http-urls', 'listen-metrics-urls', 'initial-advertise-peer-urls', 'advertise-client-urls', 'initial-cluster', 'initial-cluster-state', 'initial-cluster-token', 'strict-reconfig-check', 'max-learners', 'force-new-cluster', 'unsafe-no-fsync', 'cert-file', 'key-file', 'trusted-ca-file', 'auto-tls', 'self-signed-cert-validity']) && !self.name.startsWith('discovery') && !self.name.startsWith('peer-') && !self.name.startsWith('client-') && !self.name.startsWith('tls-') && !self.name.startsWith('force-new-cluster-')"
                            message: "the operator sets this flag itself: leave it out"
                            messageExpression: "'--' + self.name + ' is set by the operator alone: leave it out'"
                            fieldPath: .name
                  x-kubernetes-validations:
                    - rule: "!self.heartbeatInterval.matches('^([0-9]+([.][0-9]+)?(ms|s|m|h))+$') || (duration(self.heartbeatInterval) >= duration('10ms') && duration(self.heartbeatInterval) <= duration('5s'))"
                      message: "heartbeatInterval must be 10ms to 5s: write about one round trip between members, such as 100ms"
                      fieldPath: .heartbeatInterval
                    - rule: "!self.heartbeatInterval.matches('^([0-9]+([.][0-9]+)?(ms|s|m|h))+$') || !self.electionTimeout.matches('^([0-9]+([.][0-9]+)?(ms|s|m|h))+$') || (duration(self.electionTimeout) >= duration(self.heartbeatInterval) + duration(self.heartbeatInterval) + duration(self.heartbeatInterval) + duration(self.heartbeatInterval) + duration(self.heartbeatInterval) && duration(self.electionTimeout) <= duration('50s'))"
                      message: "electionTimeout must be at least 5 times heartbeatInterval and at most 50s: write 10 times heartbeatInterval"
                      fieldPath: .electionTimeout
                resources:
                  type: object
                  description: What the container of a member asks for and may use at most.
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
                      description: "What a node must have free, such as cpu: 500m and memory: 1Gi."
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
                      description: What it may use at most. Too little memory ends the process.
                scheduling:
                  type: object
                  description: Where the pods run.
                  default:
                    podAntiAffinity: Preferred
                  properties:
                    podAntiAffinity:
                      type: string
                      description: "Whether two members may share a node: Preferred avoids it, Required leaves a pod pending instead, None does not care."
                      enum:
                        - Preferred
                        - Required
                        - None
                      default: Preferred
                    topologySpread:
                      type: array
                      description: How members spread over groups of nodes. Over zones, as far as possible, when left out; [] for not at all.
                      maxItems: 8
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys:
                        - topologyKey
                      items:
                        type: object
                        required:
                          - topologyKey
                        properties:
                          topologyKey:
                            type: string
                            description: Label of nodes whose values are the places to spread over, such as topology.kubernetes.io/zone.
                            minLength: 1
                            maxLength: 317
                          maxSkew:
                            type: integer
                            format: int32
                            description: How many members more one place may hold than another.
                            default: 1
                            minimum: 1
                            maximum: 7
                          whenUnsatisfiable:
                            type: string
                            description: "What to do with a pod that would break this: run it anyway, or leave it pending."
                            enum:
                              - ScheduleAnyway
                              - DoNotSchedule
                            default: ScheduleAnyway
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
                                          message: write one or more values for In and NotIn, one for Gt and Lt, and none for Exists and DoesNotExist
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
                                          message: write one or more values for In and NotIn, one for Gt and Lt, and none for Exists and DoesNotExist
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
                                description: Weight of the term.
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
                                          message: write one or more values for In and NotIn, one for Gt and Lt, and none for Exists and DoesNotExist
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
                                          message: write one or more values for In and NotIn, one for Gt and Lt, and none for Exists and DoesNotExist
                                    description: Requirements on the node's fields.
                    tolerations:
                      type: array
                      description: Taints of nodes that the pods tolerate.
                      maxItems: 32
                      x-kubernetes-list-type: atomic
                      items:
                        type: object
                        properties:
                          key:
                            type: string
                            description: Key of the taint; empty with operator Exists tolerates all.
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
                            description: Value of the taint, with operator Equal.
                          effect:
                            type: string
                            description: Effect of the taint; all when left out.
                            enum:
                              - NoSchedule
                              - PreferNoSchedule
                              - NoExecute
                          tolerationSeconds:
                            type: integer
                            format: int64
                            description: How long a NoExecute taint is tolerated; for ever when left out.
                    priorityClassName:
                      type: string
                      description: PriorityClass of the pods.
                      maxLength: 253
                podMetadata:
                  type: object
                  description: Labels and annotations of the members' pods and of the pods of the cluster's Jobs. A change restarts the members one at a time. The operator's own labels win, and keys that begin with kvorum.io/ are ignored.
                  properties:
                    labels:
                      type: object
                      description: Additional labels of the pods.
                      maxProperties: 32
                      additionalProperties:
                        type: string
                        maxLength: 63
                        pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                    annotations:
                      type: object
                      description: Additional annotations of the pods.
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 4096
                disruption:
                  type: object
                  description: What may interrupt members on purpose, such as the drain of a node.
                  default:
                    podDisruptionBudget: Auto
                    unhealthyPodEvictionPolicy: AlwaysAllow
                  properties:
                    podDisruptionBudget:
                      type: string
                      description: Auto allows evictions only while more than half of three voters or more stay; one of two members, and a lone one, may always be evicted, or its node could never be drained. None makes no budget.
                      enum:
                        - Auto
                        - None
                      default: Auto
                    unhealthyPodEvictionPolicy:
                      type: string
                      description: Whether a pod that is not ready may be evicted even while the budget is used up.
                      enum:
                        - AlwaysAllow
                        - IfHealthyBudget
                      default: AlwaysAllow
                service:
                  type: object
                  description: The Service NAME-client, by which clients reach the members that serve.
                  properties:
                    type:
                      type: string
                      description: "ClusterIP: from within the Kubernetes cluster. NodePort: on a port of every node, too. LoadBalancer: at an address of its own, too, which the cloud or a program such as MetalLB gives. status.endpoints.external says where; the members' certificate names it."
                      enum:
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
                      default: ClusterIP
                    annotations:
                      type: object
                      description: Annotations of the Service, for whoever makes its load balancer or its DNS name.
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 4096
                    labels:
                      type: object
                      description: Labels of the Service beside those that the operator gives it.
                      maxProperties: 32
                      additionalProperties:
                        type: string
                        maxLength: 63
                    nodePort:
                      type: integer
                      format: int32
                      description: The port of the nodes; Kubernetes takes a free one when left out.
                      minimum: 1
                      maximum: 65535
                    externalTrafficPolicy:
                      type: string
                      description: "Cluster: every node leads to every member. Local: only to those on itself, which see the client's own address. Cluster when left out."
                      enum:
                        - Cluster
                        - Local
                    loadBalancerClass:
                      type: string
                      description: Who makes the load balancer, where several programs can; the default one when left out.
                      minLength: 1
                      maxLength: 317
                    loadBalancerSourceRanges:
                      type: array
                      description: Addresses that the load balancer takes clients from, such as 192.0.2.0/24; all when left out.
                      maxItems: 64
                      x-kubernetes-list-type: set
                      items:
                        type: string
                        minLength: 1
                        maxLength: 64
                  x-kubernetes-validations:
                    - rule: self.type == 'LoadBalancer' || (!has(self.loadBalancerClass) && !has(self.loadBalancerSourceRanges))
                      message: loadBalancerClass and loadBalancerSourceRanges need type LoadBalancer
                      fieldPath: .type
                    - rule: self.type != 'ClusterIP' || (!has(self.nodePort) && !has(self.externalTrafficPolicy))
                      message: nodePort and externalTrafficPolicy need type NodePort or LoadBalancer
                      fieldPath: .type
                    - rule: "self.type != 'LoadBalancer' || oldSelf.type != 'LoadBalancer' || (has(self.loadBalancerClass) ? has(oldSelf.loadBalancerClass) && self.loadBalancerClass == oldSelf.loadBalancerClass : !has(oldSelf.loadBalancerClass))"
                      message: "loadBalancerClass cannot change while there is a load balancer: write type ClusterIP first"
                      fieldPath: .loadBalancerClass
                access:
                  type: object
                  description: Who may reach the members over the network. It takes a network plugin that enforces NetworkPolicies, as most do.
                  properties:
                    networkPolicy:
                      type: string
                      description: "Auto makes a NetworkPolicy: peers reach only each other, clients are those named below. Clusters that were made before there was this field get one as soon as clients are named. None leaves the ports open to every pod."
                      enum:
                        - Auto
                        - None
                      default: Auto
                    clients:
                      type: array
                      description: "Who may reach the client port, beside the operator and its Jobs: peers as a NetworkPolicy names them. All pods of the cluster's own namespace when left out; [] for nobody."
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
                                description: Labels with their values, all of which must be there.
                                maxProperties: 16
                                additionalProperties:
                                  type: string
                                  maxLength: 63
                              matchExpressions:
                                type: array
                                description: Conditions on labels, all of which must hold.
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
                                      description: Key of the label.
                                    operator:
                                      type: string
                                      description: What is asked of it.
                                      enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                    values:
                                      type: array
                                      description: Its values, with In and NotIn.
                                      maxItems: 32
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                        maxLength: 63
                            description: Pods of namespaces with these labels; {} for all. The cluster's own namespace when left out.
                          podSelector:
                            type: object
                            x-kubernetes-map-type: atomic
                            properties:
                              matchLabels:
                                type: object
                                description: Labels with their values, all of which must be there.
                                maxProperties: 16
                                additionalProperties:
                                  type: string
                                  maxLength: 63
                              matchExpressions:
                                type: array
                                description: Conditions on labels, all of which must hold.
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
                                      description: Key of the label.
                                    operator:
                                      type: string
                                      description: What is asked of it.
                                      enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                    values:
                                      type: array
                                      description: Its values, with In and NotIn.
                                      maxItems: 32
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                        maxLength: 63
                            description: Pods with these labels; all when left out, or {}.
                          ipBlock:
                            type: object
                            description: Addresses outside of the Kubernetes cluster.
                            required:
                              - cidr
                            properties:
                              cidr:
                                type: string
                                description: Such as 192.0.2.0/24 or 2001:db8::/64.
                                minLength: 1
                                maxLength: 64
                              except:
                                type: array
                                description: Blocks within it that are left out.
                                maxItems: 16
                                x-kubernetes-list-type: atomic
                                items:
                                  type: string
                                  minLength: 1
                                  maxLength: 64
                        x-kubernetes-validations:
                          - rule: has(self.ipBlock) != (has(self.podSelector) || has(self.namespaceSelector))
                            message: write podSelector, namespaceSelector or both, or an ipBlock alone
                    metrics:
                      type: array
                      description: Who may reach the port for metrics, where there is a NetworkPolicy. When left out, the namespace monitoring and those with the label kvorum.io/monitoring=true, but an older policy that lets in everybody stays so; [] for nobody.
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
                                description: Labels with their values, all of which must be there.
                                maxProperties: 16
                                additionalProperties:
                                  type: string
                                  maxLength: 63
                              matchExpressions:
                                type: array
                                description: Conditions on labels, all of which must hold.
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
                                      description: Key of the label.
                                    operator:
                                      type: string
                                      description: What is asked of it.
                                      enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                    values:
                                      type: array
                                      description: Its values, with In and NotIn.
                                      maxItems: 32
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                        maxLength: 63
                            description: Pods of namespaces with these labels; {} for all. The cluster's own namespace when left out.
                          podSelector:
                            type: object
                            x-kubernetes-map-type: atomic
                            properties:
                              matchLabels:
                                type: object
                                description: Labels with their values, all of which must be there.
                                maxProperties: 16
                                additionalProperties:
                                  type: string
                                  maxLength: 63
                              matchExpressions:
                                type: array
                                description: Conditions on labels, all of which must hold.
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
                                      description: Key of the label.
                                    operator:
                                      type: string
                                      description: What is asked of it.
                                      enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                    values:
                                      type: array
                                      description: Its values, with In and NotIn.
                                      maxItems: 32
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                        maxLength: 63
                            description: Pods with these labels; all when left out, or {}.
                          ipBlock:
                            type: object
                            description: Addresses outside of the Kubernetes cluster.
                            required:
                              - cidr
                            properties:
                              cidr:
                                type: string
                                description: Such as 192.0.2.0/24 or 2001:db8::/64.
                                minLength: 1
                                maxLength: 64
                              except:
                                type: array
                                description: Blocks within it that are left out.
                                maxItems: 16
                                x-kubernetes-list-type: atomic
                                items:
                                  type: string
                                  minLength: 1
                                  maxLength: 64
                        x-kubernetes-validations:
                          - rule: has(self.ipBlock) != (has(self.podSelector) || has(self.namespaceSelector))
                            message: write podSelector, namespaceSelector or both, or an ipBlock alone
                tls:
                  type: object
                  description: TLS between clients and members, and among members. The operator makes an authority for the cluster, and certificates that it renews; what an application needs is in the Secret NAME-connection.
                  properties:
                    mode:
                      type: string
                      enum:
                        - Disabled
                        - Optional
                        - Required
                      description: "Disabled: plain HTTP. Optional: members take clients and each other with and without TLS, on the same ports, which is how a cluster changes while it serves. Required: only with a certificate of the cluster's authority. Left out, a new cluster begins with Required, one that adopts volumes with Optional, and any other stays as it is."
                    authoritySecretRef:
                      type: object
                      required:
                        - name
                      x-kubernetes-map-type: atomic
                      properties:
                        name:
                          type: string
                          description: Name of the object, in the same namespace.
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                              message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                      description: A Secret with an authority of yours, in tls.crt and tls.key, from which the operator makes the certificates instead of one of its own. It needs the label kvorum.io/authority-of with the name of this EtcdCluster.
                    issuerRef:
                      type: object
                      description: An issuer of cert-manager that signs the cluster's authority. It must be able to issue CA certificates, and the operator's chart needs certManager.enabled.
                      required:
                        - name
                      properties:
                        name:
                          type: string
                          description: Name of the issuer.
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                              message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                        kind:
                          type: string
                          description: Issuer if left out; ClusterIssuer, or the kind of an external issuer.
                          minLength: 1
                          maxLength: 63
                        group:
                          type: string
                          description: API group of an external issuer; cert-manager.io if left out.
                          minLength: 1
                          maxLength: 253
                    secrets:
                      type: object
                      description: "Certificates that you bring and renew, instead of an authority: Secrets with tls.crt, tls.key and ca.crt, and the label kvorum.io/certificate-of with the name of this EtcdCluster. The operator checks and copies them. Such a cluster has no EtcdUsers."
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
                              description: Name of the object, in the same namespace.
                              maxLength: 253
                              x-kubernetes-validations:
                                - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                          description: "For the members, as servers and as clients. Common name: member of NAME. Hosts: NAME-client, NAME-client.NAMESPACE.svc, *.NAME-peers.NAMESPACE.svc, and tls.names."
                        operator:
                          type: object
                          required:
                            - name
                          x-kubernetes-map-type: atomic
                          properties:
                            name:
                              type: string
                              description: Name of the object, in the same namespace.
                              maxLength: 253
                              x-kubernetes-validations:
                                - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                          description: "For the operator. Common name: root."
                        backup:
                          type: object
                          required:
                            - name
                          x-kubernetes-map-type: atomic
                          properties:
                            name:
                              type: string
                              description: Name of the object, in the same namespace.
                              maxLength: 253
                              x-kubernetes-validations:
                                - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                          description: "For the Jobs of backups, which otherwise use the operator's. Common name: root."
                        connection:
                          type: object
                          required:
                            - name
                          x-kubernetes-map-type: atomic
                          properties:
                            name:
                              type: string
                              description: Name of the object, in the same namespace.
                              maxLength: 253
                              x-kubernetes-validations:
                                - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                          description: For applications, which find it in the Secret NAME-connection. Without it there is none.
                    names:
                      type: array
                      description: "More DNS names and addresses under which clients reach the members, for their certificate: those of a load balancer, for instance."
                      maxItems: 32
                      x-kubernetes-list-type: set
                      items:
                        type: string
                        maxLength: 253
                        x-kubernetes-validations:
                          - rule: self.matches('^([*][.])?([0-9A-Za-z]([-0-9A-Za-z]{0,61}[0-9A-Za-z])?[.])*[0-9A-Za-z]([-0-9A-Za-z]{0,61}[0-9A-Za-z])?$') || self.matches('^[0-9a-fA-F]*:[0-9a-fA-F]*:[0-9a-fA-F:.]*$')
                            message: must be a DNS name, *.DOMAIN or an IP address, without scheme and port
                  x-kubernetes-validations:
                    - rule: "!has(self.issuerRef) || !has(self.authoritySecretRef)"
                      message: "a cluster has one authority: write issuerRef or authoritySecretRef, not both"
                    - rule: "!has(self.secrets) || (!has(self.issuerRef) && !has(self.authoritySecretRef))"
                      message: "with secrets the operator signs nothing: leave issuerRef and authoritySecretRef out"
                auth:
                  type: object
                  description: "Whether members ask who calls. A client is the user whose name its certificate has: EtcdUsers make users with their certificates. Left out, the operator leaves authentication as it is."
                  required:
                    - enabled
                  properties:
                    enabled:
                      type: boolean
                      description: Whether every client may do only what the roles of its user allow, which needs tls.mode Required; with false it may do everything.
                deletionPolicy:
                  type: string
                  description: "What becomes of the data when this object is deleted: Retain keeps the members' claims, Delete deletes them, SnapshotThenDelete deletes them after a last backup."
                  enum:
                    - Retain
                    - Delete
                    - SnapshotThenDelete
                  default: Retain
                finalBackup:
                  type: object
                  description: The last backup that deletionPolicy SnapshotThenDelete takes.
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
                          description: Name of the object, in the same namespace.
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                              message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                      description: The EtcdBackupStore that it goes to.
                bootstrap:
                  type: object
                  description: Where the data of a new cluster come from.
                  x-kubernetes-validations:
                    - rule: has(self.restore) || has(self.adopt)
                      message: write restore to begin with a snapshot, or adopt to go on with the volumes of a deleted cluster
                  properties:
                    adopt:
                      type: string
                      description: "Go on with the volumes that a deleted EtcdCluster of this name has left: its UID, which is the label kvorum.io/cluster-uid of their claims. Its other objects are taken over too, if they have no owner. With adopt, restore is ignored."
                      minLength: 1
                      maxLength: 63
                    restore:
                      type: object
                      description: Begin with the data of a snapshot. An EtcdRestore writes this for you.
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
                              description: Name of the object, in the same namespace.
                              maxLength: 253
                              x-kubernetes-validations:
                                - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                          description: The EtcdBackupStore that holds the snapshot.
                        key:
                          type: string
                          description: Key of the snapshot in the store, below its prefix, or its path below that of the volume.
                          minLength: 1
                          maxLength: 1024
                        sha256:
                          type: string
                          description: Checksum that the snapshot must have; unchecked when left out.
                          maxLength: 64
                          x-kubernetes-validations:
                            - rule: self.matches('^[0-9a-f]{64}$')
                              message: must be 64 lower-case hex digits, as sha256sum prints
                recovery:
                  type: object
                  description: Rebuild a cluster that has lost its quorum for good from one member. Writes that this member lacks are lost. The condition RecoveryPossible says what to write.
                  required:
                    - member
                    - quorumLostAt
                    - storeRef
                  properties:
                    member:
                      type: string
                      description: The pod whose data the cluster keeps.
                      minLength: 1
                      maxLength: 63
                    quorumLostAt:
                      type: string
                      format: date-time
                      description: A copy of status.quorumLostAt. It ties the request to this outage, so one that is left in a manifest does nothing in the next.
                    storeRef:
                      type: object
                      required:
                        - name
                      x-kubernetes-map-type: atomic
                      properties:
                        name:
                          type: string
                          description: Name of the object, in the same namespace.
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                              message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                      description: The EtcdBackupStore that gets a snapshot of every survivor before anything is stopped.
                    attempt:
                      type: integer
                      format: int32
                      description: Raise it to start over with new snapshots.
                      default: 1
                paused:
                  type: boolean
                  description: Whether the operator leaves the cluster alone. The status is still kept up to date.
                  default: false
              x-kubernetes-validations:
                - rule: "!has(self.server.quotaBackendBytes) || !isQuantity(string(self.server.quotaBackendBytes)) || !isQuantity(string(self.storage.size)) || (quantity(string(self.server.quotaBackendBytes)).isGreaterThan(quantity('0')) && !quantity(string(self.server.quotaBackendBytes)).add(quantity(string(self.server.quotaBackendBytes))).isGreaterThan(quantity(string(self.storage.size))))"
                  message: "server.quotaBackendBytes must be at most half of storage.size, and more than 0: write less, or a larger storage.size"
                  fieldPath: .server.quotaBackendBytes
                - rule: self.deletionPolicy != 'SnapshotThenDelete' || has(self.finalBackup)
                  message: "deletionPolicy SnapshotThenDelete needs a place for the snapshot: write spec.finalBackup.storeRef.name, or another deletionPolicy"
                  fieldPath: .deletionPolicy
                - rule: "!has(self.auth) || !self.auth.enabled || !has(self.tls) || !has(self.tls.mode) || self.tls.mode == 'Required'"
                  message: "auth.enabled needs tls.mode Required, because the operator logs in by certificate: write that, or auth.enabled: false"
                  fieldPath: .auth
                - rule: "!has(self.service) || self.service.type == 'ClusterIP' || (has(self.tls) && has(self.tls.mode))"
                  message: "a Service that is open to the outside needs a word on TLS: write tls.mode Required, or Disabled if everybody who reaches it may read and change everything"
                  fieldPath: .service
                - rule: (has(self.bootstrap) && has(self.bootstrap.restore)) == (has(oldSelf.bootstrap) && has(oldSelf.bootstrap.restore)) && (!has(self.bootstrap) || !has(self.bootstrap.restore) || self.bootstrap.restore == oldSelf.bootstrap.restore)
                  message: "bootstrap.restore cannot change after the cluster was made: write another EtcdCluster or an EtcdRestore"
                  fieldPath: .bootstrap
              description: What the cluster should be.
            status:
              type: object
              description: What the cluster is.
              default:
                observedGeneration: -1
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                  description: The metadata.generation that this status is about.
                replicas:
                  type: integer
                  format: int32
                  description: Number of pods.
                readyReplicas:
                  type: integer
                  format: int32
                  description: Number of pods that serve.
                selector:
                  type: string
                  maxLength: 4096
                  description: Label selector of the pods, for the scale subresource.
                voters:
                  type: integer
                  format: int32
                  description: Number of members that vote.
                learners:
                  type: integer
                  format: int32
                  description: Number of members that still catch up.
                volumeSize:
                  type: string
                  maxLength: 32
                  description: Size that the members' volumes were granted; the smallest one while they differ.
                clusterID:
                  type: string
                  maxLength: 4096
                  description: Id of the cluster, in hex. It changes only with a restore in place.
                life:
                  type: string
                  maxLength: 4096
                  description: What the members' volumes belong to, after a restore in place; before it, the UID of this object.
                restoring:
                  type: object
                  description: The restore in place that is under way. It is written down before the pods stop.
                  required:
                    - restoreUID
                    - storeRef
                    - key
                    - startedAt
                  properties:
                    restoreUID:
                      type: string
                      maxLength: 4096
                      description: UID of the EtcdRestore; for a recovery, a name that is used only once.
                    recoveryID:
                      type: string
                      maxLength: 4096
                      description: Digest of the spec.recovery that asked for it, if one did.
                    volumes:
                      type: array
                      description: "In a recovery: the ordinals of the members that did not run. Their volumes are backed up first."
                      maxItems: 32
                      items:
                        type: integer
                        format: int64
                        description: An ordinal.
                      x-kubernetes-list-type: atomic
                    storeRef:
                      type: object
                      required:
                        - name
                      x-kubernetes-map-type: atomic
                      properties:
                        name:
                          type: string
                          description: Name of the object, in the same namespace.
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                              message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                      description: The EtcdBackupStore that holds the snapshot.
                    key:
                      type: string
                      maxLength: 4096
                      description: Its key in the store.
                    sha256:
                      type: string
                      maxLength: 4096
                      description: Checksum of its bytes.
                    startedAt:
                      type: string
                      format: date-time
                      description: When it began.
                    formerClusterID:
                      type: string
                      maxLength: 4096
                      description: "Id of the cluster that was there before, in hex: it goes on if the restore fails. Missing if another restore has taken its data away already."
                    formerLife:
                      type: string
                      maxLength: 4096
                      description: What the volumes belonged to before, if that was not the UID of this object.
                highestRevision:
                  type: integer
                  format: int64
                  description: The highest revision that was ever recorded here. A restore in place begins far above it, whichever disks are lost.
                quorumLostAt:
                  type: string
                  format: date-time
                  description: When the quorum was found to be lost. Missing while the cluster serves.
                seed:
                  type: object
                  description: "The pod that was given leave to found the cluster. Written before the leave is sent: it is given once."
                  required:
                    - podUid
                    - grantedAt
                    - started
                  properties:
                    podUid:
                      type: string
                      maxLength: 4096
                      description: UID of the pod.
                    grantedAt:
                      type: string
                      format: date-time
                      description: When the leave was given.
                    started:
                      type: boolean
                      description: Whether it has been seen running.
                leader:
                  type: string
                  maxLength: 4096
                  description: The pod that leads.
                version:
                  type: string
                  maxLength: 4096
                  description: Release of Kvorum that all members run; the lowest one while they differ.
                etcdVersion:
                  type: string
                  maxLength: 4096
                  description: Release of etcd that the members stand in for; the lowest one while they differ.
                storageVersion:
                  type: string
                  maxLength: 4096
                  description: Release of etcd that the data need; the highest one among the members that answer.
                endpoints:
                  type: object
                  description: How to reach the cluster.
                  required:
                    - client
                  properties:
                    client:
                      type: string
                      maxLength: 4096
                      description: What a client types, for instance after etcdctl --endpoints.
                    external:
                      type: string
                      maxLength: 4096
                      description: "What a client outside of the Kubernetes cluster types: the address of the load balancer, or the nodes that members run on with their port. Missing with spec.service.type ClusterIP, and until there is an address."
                restricted:
                  type: boolean
                  description: Whether the members stay behind a NetworkPolicy unless spec.access.networkPolicy is None.
                tls:
                  type: object
                  description: TLS between clients and members.
                  required:
                    - mode
                  properties:
                    mode:
                      type: string
                      enum:
                        - Disabled
                        - Optional
                        - Required
                      description: "How clients reach every member now: without TLS as long as one takes none with it, and with TLS alone while one asks for it."
                    plainConnections:
                      type: integer
                      format: int64
                      description: "With mode Optional: open connections of clients without TLS, which Required would cut off. Missing unless every member has answered."
                    notice:
                      type: string
                      maxLength: 4096
                      description: What an adoption has changed for clients, such as a new CA. It stays until spec.bootstrap.adopt is removed.
                    renewalAt:
                      type: string
                      format: date-time
                      description: When the next of the certificates is renewed, all by itself.
                    expiresAt:
                      type: string
                      format: date-time
                      description: When the first of them expires if it is not.
                    authorityChange:
                      type: string
                      description: "How far a change of authority is. Announcing: not all Secrets trust the new one yet. Introducing: they do, and applications have 90 days to read it. Retiring: it signs, and a former one is still trusted."
                      enum:
                        - Announcing
                        - Introducing
                        - Retiring
                auth:
                  type: object
                  description: "Authentication, as far as the operator has to know: because of spec.auth, or before TLS is turned off."
                  required:
                    - enabled
                  properties:
                    enabled:
                      type: boolean
                      description: Whether it is on.
                operation:
                  type: object
                  description: The one operation in flight. It is written down before it acts, so that a new operator goes on with it.
                  required:
                    - type
                    - phase
                    - target
                    - startedAt
                    - attempt
                  properties:
                    type:
                      type: string
                      description: What is being done.
                      enum:
                        - Bootstrap
                        - ScaleUp
                        - ScaleDown
                        - Replace
                        - Rollout
                        - Hibernate
                        - Resume
                        - Delete
                    phase:
                      type: string
                      maxLength: 4096
                      description: Its step in hand.
                    target:
                      type: string
                      maxLength: 4096
                      description: The pod that it is about; the cluster's name where it is about all of them.
                    memberID:
                      type: string
                      maxLength: 4096
                      description: The member that it is about, in hex.
                    podUid:
                      type: string
                      maxLength: 4096
                      description: UID of the pod that was given leave to join as that member.
                    startedAt:
                      type: string
                      format: date-time
                      description: When it began.
                    attempt:
                      type: integer
                      format: int32
                      description: How often this step has been tried, from 1.
                members:
                  type: array
                  description: The members, one entry a pod.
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
                        description: Name of the pod.
                      id:
                        type: string
                        maxLength: 4096
                        description: Id of the member, in hex, as etcdctl prints it.
                      role:
                        type: string
                        description: "Its part in the cluster: a Learner receives the data and has no vote yet."
                        enum:
                          - Leader
                          - Follower
                          - Learner
                      phase:
                        type: string
                        description: "Missing: a member without a pod. Unreachable: does not answer. Waiting: for leave to start. Running."
                        enum:
                          - Missing
                          - Unreachable
                          - Waiting
                          - Running
                      healthy:
                        type: boolean
                        description: Whether it answers a linearizable read.
                      version:
                        type: string
                        maxLength: 4096
                        description: Release of Kvorum that it runs.
                      dbSizeBytes:
                        type: integer
                        format: int64
                        description: Size of its data.
                      dbSizeInUseBytes:
                        type: integer
                        format: int64
                        description: Size of its data without what a defragmentation would free.
                      revision:
                        type: integer
                        format: int64
                        description: Its revision. Without a quorum, the last one that was recorded stays.
                      lastContactTime:
                        type: string
                        format: date-time
                        description: When it was found to have lost contact with the quorum. Missing while it is healthy.
                      raftTerm:
                        type: integer
                        format: int64
                        description: Its raft term.
                      raftIndex:
                        type: integer
                        format: int64
                        description: The last entry of its log that is committed.
                      message:
                        type: string
                        maxLength: 4096
                        description: What is the matter with it, or what it waits for.
                      lastTransitionTime:
                        type: string
                        format: date-time
                        description: Since when its phase is what it is.
                lastBackup:
                  type: object
                  description: The newest backup that succeeded.
                  required:
                    - name
                    - revision
                    - time
                  properties:
                    name:
                      type: string
                      maxLength: 4096
                      description: Name of the EtcdBackup.
                    revision:
                      type: integer
                      format: int64
                      description: Revision that it holds.
                    time:
                      type: string
                      format: date-time
                      description: When it was complete.
                conditions:
                  type: array
                  description: What holds at the moment, one entry a type, each with its reason and since when.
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
                        description: What the condition is about, in CamelCase.
                        maxLength: 316
                      status:
                        type: string
                        description: "Whether it holds: True, False or Unknown."
                        enum:
                          - "True"
                          - "False"
                          - Unknown
                      observedGeneration:
                        type: integer
                        format: int64
                        description: The metadata.generation that was looked at; an older one means that this condition is out of date.
                      lastTransitionTime:
                        type: string
                        format: date-time
                        description: Since when the status is what it is.
                      reason:
                        type: string
                        description: Why, in one CamelCase word, for programs.
                        maxLength: 128
                      message:
                        type: string
                        description: "Why, in a sentence, for people: what is waited for."
                        maxLength: 4096
              x-kubernetes-validations:
                - rule: "!has(oldSelf.clusterID) || (has(self.clusterID) ? self.clusterID == oldSelf.clusterID : has(self.restoring) && (!has(oldSelf.restoring) || self.restoring.restoreUID != oldSelf.restoring.restoreUID))"
                  message: "clusterID changes only when a restore in place begins: the cluster's data belong to it"
                  fieldPath: .clusterID
          x-kubernetes-validations:
            - rule: self.metadata.name.size() <= 52 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
              message: "the name of an EtcdCluster must have at most 52 characters, lower-case letters, digits and '-', and begin with a letter: its pods and Services are named after it, such as NAME-0 and NAME-client"
            - rule: "!(self.metadata.name in ['default', 'kubernetes']) || has(self.status) || (has(self.spec.bootstrap) && has(self.spec.bootstrap.adopt))"
              message: "a new EtcdCluster cannot be named default or kubernetes, as objects of Kubernetes itself are: choose another name, or write spec.bootstrap.adopt to bring a deleted one back"
            - rule: self.spec.storage.size == oldSelf.spec.storage.size || !has(oldSelf.status) || !has(oldSelf.status.volumeSize) || !isQuantity(oldSelf.status.volumeSize) || !isQuantity(string(self.spec.storage.size)) || !quantity(string(self.spec.storage.size)).isLessThan(quantity(oldSelf.status.volumeSize))
              message: "storage.size must not be less than the volumes have, because they cannot shrink: write status.volumeSize or more, or restore a backup into a smaller cluster"
              fieldPath: .spec.storage.size
            - rule: "!(has(self.spec.server.compatibility) && self.spec.server.compatibility == 'v3.6') || (has(oldSelf.spec.server.compatibility) && oldSelf.spec.server.compatibility == 'v3.6') || !has(self.status) || !has(self.status.storageVersion) || self.status.storageVersion != '3.7.0'"
              message: "the data are of 3.7: run `etcdctl downgrade enable 3.6` and wait until status.storageVersion is 3.6.0"
              fieldPath: .spec.server.compatibility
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
          description: Members wanted.
        - name: Ready
          type: integer
          jsonPath: .status.readyReplicas
          description: Members that serve.
        - name: Leader
          type: string
          jsonPath: .status.leader
          description: The pod that leads.
        - name: Version
          type: string
          jsonPath: .status.version
          description: Release of Kvorum.
        - name: Available
          type: string
          jsonPath: .status.conditions[?(@.type=="Available")].status
          description: A linearizable read and a write succeed.
        - name: Degraded
          type: string
          jsonPath: .status.conditions[?(@.type=="Degraded")].status
          description: A member is not what it should be, or something needs a person.
        - name: Operation
          type: string
          jsonPath: .status.operation.type
          description: What is being done.
        - name: LastBackup
          type: date
          jsonPath: .status.lastBackup.time
          description: Time since the last backup.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since it was made.
        - name: Endpoint
          type: string
          jsonPath: .status.endpoints.client
          description: What a client types.
          priority: 1
        - name: Message
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].message
          description: What the cluster waits for, or that it serves.
          priority: 1
