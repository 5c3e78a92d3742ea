# Generated from operator/types by `npm run generate`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: etcdusers.kvorum.io
spec:
  group: kvorum.io
  scope: Namespaced
  names:
    kind: EtcdUser
    listKind: EtcdUserList
    plural: etcdusers
    singular: etcduser
    categories:
      - kvorum
  versions:
    - name: v1alpha1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          description: EtcdUser is an etcd user with a dedicated role. A Secret of the same name holds its certificate. The operator issues it once the cluster has authentication on, or has spec.auth.enabled set to false.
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
              description: The user's cluster and permissions.
              required:
                - clusterRef
              properties:
                clusterRef:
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
                  description: The EtcdCluster to create the user in. The cluster must have TLS enabled, which is the default.
                name:
                  type: string
                  description: The user name in etcd and in the certificate. Defaults to this object's name. A name that begins with 'client of ' needs the cluster's spec.connectionUser.
                  maxLength: 64
                  x-kubernetes-validations:
                    - rule: self.matches('^[A-Za-z0-9]([-A-Za-z0-9 ._:@]*[A-Za-z0-9])?$')
                      message: name must consist of letters, digits, spaces and '-', '.', '_', ':', '@', such as shop or client of db
                    - rule: "!self.startsWith('member of ')"
                      message: "this name is reserved for the members' certificates: choose another name"
                login:
                  type: string
                  description: "How the user authenticates. Certificate (the default): the certificate identifies the user. Password: the Secret also contains username and password, and its certificate identifies no user, as clients of the JSON gateway require."
                  enum:
                    - Certificate
                    - Password
                drift:
                  type: string
                  description: "What happens if the user's roles or permissions are changed directly in etcd. Repair (the default): the operator reverts the change. Report: the change stays until this spec changes, and the user is not Ready."
                  enum:
                    - Repair
                    - Report
                permissions:
                  type: array
                  description: The user's permissions. The operator keeps exactly these in a role dedicated to the user. Without them, the user has only the permissions of its other roles.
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
                  description: Additional roles to grant to the user. They must exist in etcd, and the operator does not modify them.
                  maxItems: 32
                  x-kubernetes-list-type: set
                  items:
                    type: string
                    minLength: 1
                    maxLength: 256
                    x-kubernetes-validations:
                      - rule: "!self.startsWith('kvorum.io/etcduser/')"
                        message: "this role belongs to an EtcdUser: copy its permissions to spec.permissions instead"
              x-kubernetes-validations:
                - rule: self.clusterRef == oldSelf.clusterRef && has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name == oldSelf.name)
                  message: "clusterRef and name are immutable: create another EtcdUser, and delete this one"
                - rule: (has(self.login) && self.login == 'Password') == (has(oldSelf.login) && oldSelf.login == 'Password')
                  message: "login is immutable, because etcd fixes it when the user is created: create another EtcdUser"
            status:
              type: object
              description: The observed state of the user.
              default:
                observedGeneration: -1
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                  description: The metadata.generation that this status is based on.
                user:
                  type: string
                  maxLength: 4096
                  description: The user name in etcd. The operator records it before creating the user, and manages that user from then on.
                clusterUID:
                  type: string
                  maxLength: 4096
                  description: The UID of the EtcdCluster that the user was created in.
                fromStandby:
                  type: object
                  description: The spec and the password that this EtcdUser had while its cluster was a standby. The operator does not apply them, even after a failover. Each is removed once it has matched the new primary's data, or has been changed.
                  required:
                    - clusterUID
                  properties:
                    clusterUID:
                      type: string
                      maxLength: 4096
                      description: The UID of the EtcdCluster that has the standby's data.
                    generation:
                      type: integer
                      format: int64
                      description: The metadata.generation of the spec.
                    password:
                      type: string
                      maxLength: 4096
                      description: A salted digest of the password, or none if the Secret had no password.
                    apply:
                      type: string
                      maxLength: 4096
                      description: The value of the annotation kvorum.io/apply. Any other value applies the spec and the password.
                granted:
                  type: object
                  description: What the user of a shared certificate has been granted. It is the limit while the cluster has no spec.connectionUser.
                  required:
                    - permissions
                    - roles
                  properties:
                    permissions:
                      type: array
                      description: The permissions, as etcd stores them.
                      maxItems: 4096
                      x-kubernetes-list-type: atomic
                      items:
                        type: object
                        required:
                          - access
                          - key
                          - rangeEnd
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
                            maxLength: 8192
                            description: The first key, in hex.
                          rangeEnd:
                            type: string
                            maxLength: 8192
                            description: The end of the range, in hex.
                    roles:
                      type: array
                      description: The roles, including the user's own.
                      maxItems: 33
                      x-kubernetes-list-type: atomic
                      items:
                        type: string
                        maxLength: 4096
                        description: The name of a role.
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
              message: "the name of an EtcdUser must have at most 63 characters (lower-case letters, digits and '-') and start with a letter: it is the default user name in etcd"
            - rule: has(self.status) || !(self.metadata.name.endsWith('-kvorum-authority') || self.metadata.name.endsWith('-kvorum-members') || self.metadata.name.endsWith('-kvorum-operator') || self.metadata.name.endsWith('-kvorum-backup') || self.metadata.name.endsWith('-connection') || self.metadata.name.endsWith('-kvorum-issued') || self.metadata.name.endsWith('-kvorum-member-0') || self.metadata.name.endsWith('-kvorum-member-1') || self.metadata.name.endsWith('-kvorum-member-2') || self.metadata.name.endsWith('-kvorum-member-3') || self.metadata.name.endsWith('-kvorum-member-4') || self.metadata.name.endsWith('-kvorum-member-5') || self.metadata.name.endsWith('-kvorum-member-6'))
              message: "the user's Secret would have a name that is reserved for an EtcdCluster's Secrets: choose another metadata.name, and set the user name in spec.name"
            - rule: "(has(self.spec.name) ? self.spec.name : self.metadata.name) != 'root'"
              message: "the user root is reserved for the operator: choose another spec.name"
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Cluster
          type: string
          jsonPath: .spec.clusterRef.name
          description: The user's cluster.
        - name: User
          type: string
          jsonPath: .status.user
          description: The user name in etcd.
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
          description: Whether the user matches its spec and its Secret exists.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since the object was created.
        - name: Message
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].message
          description: The message of the Ready condition.
          priority: 1
