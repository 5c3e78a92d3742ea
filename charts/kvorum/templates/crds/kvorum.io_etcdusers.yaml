{{- if .Values.crds.install }}
# Generated from operator/types by `npm run generate`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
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
          description: A user of a cluster, with a role of its own and a Secret of the same name with its certificate.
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
              description: Whose user it is, and what it may do.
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
                      description: Name of the object, in the same namespace.
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                          message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                  description: The EtcdCluster that the user is for. It needs TLS, as new ones have it.
                name:
                  type: string
                  description: Name of the user in etcd, and in its certificate; that of this object when left out.
                  maxLength: 64
                  x-kubernetes-validations:
                    - rule: self.matches('^[A-Za-z0-9]([-A-Za-z0-9 ._:@]*[A-Za-z0-9])?$')
                      message: name must be letters, digits, spaces and '-', '.', '_', ':', '@', such as shop or client of db
                    - rule: "!self.startsWith('member of ')"
                      message: "by that name members know each other: write another one"
                login:
                  type: string
                  description: "Certificate, if left out: the certificate names the user. Password: the Secret also has username and password, and its certificate names nobody, as clients of the JSON gateway need it."
                  enum:
                    - Certificate
                    - Password
                drift:
                  type: string
                  description: "What happens when the user's roles or permissions are changed in etcd. Repair, if left out: the change is undone. Report: it stays until this spec changes, and the user is not Ready."
                  enum:
                    - Repair
                    - Report
                permissions:
                  type: array
                  description: What the user may do. The operator puts exactly this into a role of the user's own; without any the user may do nothing but what its other roles allow.
                  maxItems: 64
                  x-kubernetes-list-type: atomic
                  items:
                    type: object
                    required:
                      - access
                    properties:
                      access:
                        type: string
                        description: What the user may do with these keys. Watching is reading, deleting is writing.
                        enum:
                          - Read
                          - Write
                          - ReadWrite
                      key:
                        type: string
                        minLength: 1
                        maxLength: 1024
                        description: This one key.
                      prefix:
                        type: string
                        minLength: 1
                        maxLength: 1024
                        description: All keys that begin with this, such as /shop/.
                      range:
                        type: object
                        description: All keys from one to another, in the order of their bytes.
                        required:
                          - from
                          - to
                        properties:
                          from:
                            type: string
                            minLength: 1
                            maxLength: 1024
                            description: The first key.
                          to:
                            type: string
                            minLength: 1
                            maxLength: 1024
                            description: "The key after the last one: it is not in the range."
                        x-kubernetes-validations:
                          - rule: self.from < self.to
                            message: "from must be a key before to: the range would be empty"
                      everything:
                        type: boolean
                        description: All keys.
                        x-kubernetes-validations:
                          - rule: self
                            message: everything is true, or left out
                    x-kubernetes-validations:
                      - rule: "(has(self.key) ? 1 : 0) + (has(self.prefix) ? 1 : 0) + (has(self.range) ? 1 : 0) + (has(self.everything) ? 1 : 0) == 1"
                        message: "a permission is for one set of keys: write one of key, prefix, range and everything"
                roles:
                  type: array
                  description: Further roles of the user, which must exist in etcd. The operator does not change them.
                  maxItems: 32
                  x-kubernetes-list-type: set
                  items:
                    type: string
                    minLength: 1
                    maxLength: 256
                    x-kubernetes-validations:
                      - rule: "!self.startsWith('kvorum.io/etcduser/')"
                        message: "that is the role of another EtcdUser: write its permissions here, too"
              x-kubernetes-validations:
                - rule: self.clusterRef == oldSelf.clusterRef && has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name == oldSelf.name)
                  message: "clusterRef and name of an EtcdUser cannot change: write another EtcdUser, and delete this one"
                - rule: (has(self.login) && self.login == 'Password') == (has(oldSelf.login) && oldSelf.login == 'Password')
                  message: "login cannot change, because etcd decides it when a user is made: write another EtcdUser"
            status:
              type: object
              description: What has become of the user.
              default:
                observedGeneration: -1
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                  description: The metadata.generation that this status is about.
                user:
                  type: string
                  maxLength: 4096
                  description: "Name of the user in etcd. Written before it is made: from then on it is the operator's."
                clusterUID:
                  type: string
                  maxLength: 4096
                  description: UID of the EtcdCluster that it was made in.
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
            - rule: self.metadata.name.size() <= 63 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
              message: "the name of an EtcdUser must have at most 63 characters, lower-case letters, digits and '-', and begin with a letter: its user is named after it"
            - rule: has(self.status) || !(self.metadata.name.endsWith('-kvorum-authority') || self.metadata.name.endsWith('-kvorum-members') || self.metadata.name.endsWith('-kvorum-operator') || self.metadata.name.endsWith('-kvorum-backup') || self.metadata.name.endsWith('-connection') || self.metadata.name.endsWith('-kvorum-issued') || self.metadata.name.endsWith('-kvorum-member-0') || self.metadata.name.endsWith('-kvorum-member-1') || self.metadata.name.endsWith('-kvorum-member-2') || self.metadata.name.endsWith('-kvorum-member-3') || self.metadata.name.endsWith('-kvorum-member-4') || self.metadata.name.endsWith('-kvorum-member-5') || self.metadata.name.endsWith('-kvorum-member-6'))
              message: "its Secret would have the name of one that an EtcdCluster has: write another name, and spec.name for the user"
            - rule: "(has(self.spec.name) ? self.spec.name : self.metadata.name) != 'root'"
              message: "root is the operator's own user, who may do everything: write another spec.name"
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Cluster
          type: string
          jsonPath: .spec.clusterRef.name
          description: The EtcdCluster.
        - name: User
          type: string
          jsonPath: .status.user
          description: Name of the user in etcd.
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
          description: Whether the user is as the spec says, and its Secret is there.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since it was made.
        - name: Message
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].message
          description: What it waits for.
          priority: 1
{{- end }}
