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
  name: etcdbackupstores.kvorum.io
spec:
  group: kvorum.io
  scope: Namespaced
  names:
    kind: EtcdBackupStore
    listKind: EtcdBackupStoreList
    plural: etcdbackupstores
    singular: etcdbackupstore
    categories:
      - kvorum
  versions:
    - name: v1alpha1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          description: "EtcdBackupStore is a location for backups: a bucket of an S3-compatible server, a container of Azure Blob Storage, or a volume."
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
              description: "The location of the backups: a bucket, a blob container or a volume."
              properties:
                s3:
                  type: object
                  description: Stores backups in a bucket of an S3-compatible server.
                  required:
                    - bucket
                  properties:
                    bucket:
                      type: string
                      description: The name of an existing bucket.
                      maxLength: 63
                      x-kubernetes-validations:
                        - rule: self.matches('^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$') && !self.contains('..') && !self.matches('^[0-9]+[.][0-9]+[.][0-9]+[.][0-9]+$')
                          message: bucket must be a bucket name of 3 to 63 lower-case letters, digits, '-' and '.'; put a path in spec.s3.prefix
                        - rule: self == oldSelf
                          message: "bucket is immutable, because existing backups would become unreachable: create another EtcdBackupStore"
                    prefix:
                      type: string
                      description: The prefix of all object keys, such as team-a/production.
                      default: ""
                      maxLength: 256
                      x-kubernetes-validations:
                        - rule: self == '' || (!self.startsWith('/') && !self.endsWith('/') && self.matches('^[A-Za-z0-9._/=-]+$') && !self.matches('(^|/)[.]{0,2}(/|$)'))
                          message: prefix must be a path without a leading or trailing '/' and without '..', such as team-a/production
                        - rule: self == oldSelf
                          message: "prefix is immutable, because existing backups would become unreachable: create another EtcdBackupStore"
                    endpoint:
                      type: string
                      description: The URL of the S3 server. Defaults to AWS.
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: isURL(self) && url(self).getScheme() in ['http', 'https'] && url(self).getHostname() != '' && url(self).getEscapedPath() in ['', '/'] && size(url(self).getQuery()) == 0
                          message: endpoint must be a URL without a path, such as https://s3.example.com:9000; put the bucket in spec.s3.bucket
                    region:
                      type: string
                      description: The region of the bucket.
                      default: us-east-1
                      maxLength: 64
                      x-kubernetes-validations:
                        - rule: self.matches('^[a-z0-9-]+$')
                          message: region must be a name such as us-east-1 or eu-central-1
                    forcePathStyle:
                      type: boolean
                      description: If true, uses path-style URLs instead of virtual-hosted-style URLs. Most servers other than AWS require this.
                      default: false
                    caCertificateRef:
                      type: object
                      description: The ConfigMap or Secret whose ca.crt holds the private CA that signed the certificates of the store's servers. If set, no other CA is trusted for this store.
                      required:
                        - name
                      properties:
                        kind:
                          type: string
                          description: The kind of the referenced object.
                          enum:
                            - ConfigMap
                            - Secret
                          default: ConfigMap
                        name:
                          type: string
                          description: The name of the object, in the same namespace.
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                              message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                    proxy:
                      type: object
                      description: The HTTP proxy that Jobs use to reach the store and the server that issues its credentials. Jobs connect to the members directly.
                      required:
                        - url
                      properties:
                        url:
                          type: string
                          description: The URL of the proxy, in the format of HTTPS_PROXY.
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: isURL(self) && self.matches('^https?://[^/@?#]+/?$')
                              message: url must be the URL of a proxy, such as http://proxy.example.com:3128; put credentials in credentialsSecretRef
                        noProxy:
                          type: array
                          description: Hosts to reach directly, such as sts.example.com, or .example.com for a whole domain.
                          maxItems: 32
                          x-kubernetes-list-type: set
                          items:
                            type: string
                            minLength: 1
                            maxLength: 253
                        credentialsSecretRef:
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
                          description: The Secret with the keys username and password, if the proxy requires authentication. Its annotation kvorum.io/send-to must list the proxy's URL.
                    credentialsSecretRef:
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
                      description: The Secret with the keys accessKeyId and secretAccessKey. Set either this or serviceAccountName.
                    serviceAccountName:
                      type: string
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                          message: serviceAccountName must be the name of a ServiceAccount in the same namespace, such as etcd-backups
                      description: The ServiceAccount that Jobs run as. It needs a role with access to the bucket, through an annotation such as eks.amazonaws.com/role-arn or an EKS Pod Identity association.
                    stsEndpoint:
                      type: string
                      description: The URL of an STS server, such as MinIO's, that exchanges a ServiceAccount token with the audience sts.min.io for credentials. The ServiceAccount's annotation kvorum.io/send-to must list it. Omit it if the cloud provider injects credentials into pods.
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: isURL(self) && url(self).getScheme() == 'https' && url(self).getHostname() != '' && size(url(self).getQuery()) == 0
                          message: stsEndpoint must be an https URL, such as https://sts.minio-operator.svc.cluster.local:4223/sts/my-tenant
                  x-kubernetes-validations:
                    - rule: has(self.credentialsSecretRef) != has(self.serviceAccountName)
                      message: "s3 requires credentials: set exactly one of credentialsSecretRef and serviceAccountName"
                    - rule: "!has(self.stsEndpoint) || has(self.serviceAccountName)"
                      message: stsEndpoint requires serviceAccountName, because it issues credentials to a ServiceAccount
                    - rule: "!has(self.caCertificateRef) || (has(self.endpoint) && (self.endpoint.startsWith('https:') || has(self.stsEndpoint)))"
                      message: "caCertificateRef requires TLS: set endpoint to an https URL, or remove caCertificateRef"
                azure:
                  type: object
                  description: Stores backups in a container of Azure Blob Storage.
                  required:
                    - account
                    - container
                  properties:
                    account:
                      type: string
                      description: The name of the storage account.
                      maxLength: 24
                      x-kubernetes-validations:
                        - rule: self.matches('^[a-z0-9]{3,24}$')
                          message: account must be a storage account name of 3 to 24 lower-case letters and digits
                        - rule: self == oldSelf
                          message: "account is immutable, because existing backups would become unreachable: create another EtcdBackupStore"
                    container:
                      type: string
                      description: The name of an existing blob container.
                      maxLength: 63
                      x-kubernetes-validations:
                        - rule: size(self) >= 3 && self.matches('^[a-z0-9]+(-[a-z0-9]+)*$')
                          message: container must be a container name of 3 to 63 lower-case letters, digits and single hyphens; put a path in spec.azure.prefix
                        - rule: self == oldSelf
                          message: "container is immutable, because existing backups would become unreachable: create another EtcdBackupStore"
                    prefix:
                      type: string
                      description: The prefix of all object keys, such as team-a/production.
                      default: ""
                      maxLength: 256
                      x-kubernetes-validations:
                        - rule: self == '' || (!self.startsWith('/') && !self.endsWith('/') && self.matches('^[A-Za-z0-9._/=-]+$') && !self.matches('(^|/)[.]{0,2}(/|$)'))
                          message: prefix must be a path without a leading or trailing '/' and without '..', such as team-a/production
                        - rule: self == oldSelf
                          message: "prefix is immutable, because existing backups would become unreachable: create another EtcdBackupStore"
                    endpoint:
                      type: string
                      description: The URL of the account's Blob service, for another cloud or an emulator. Defaults to https://ACCOUNT.blob.core.windows.net.
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: isURL(self) && self.matches('^https?://[^/?#@]+(/[^?#]*)?$')
                          message: endpoint must be a URL without a query, such as https://myaccount.blob.core.usgovcloudapi.net; SAS tokens are not supported
                    caCertificateRef:
                      type: object
                      description: The ConfigMap or Secret whose ca.crt holds the private CA that signed the certificates of the store's servers. If set, no other CA is trusted for this store.
                      required:
                        - name
                      properties:
                        kind:
                          type: string
                          description: The kind of the referenced object.
                          enum:
                            - ConfigMap
                            - Secret
                          default: ConfigMap
                        name:
                          type: string
                          description: The name of the object, in the same namespace.
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                              message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                    proxy:
                      type: object
                      description: The HTTP proxy that Jobs use to reach the store and the server that issues its credentials. Jobs connect to the members directly.
                      required:
                        - url
                      properties:
                        url:
                          type: string
                          description: The URL of the proxy, in the format of HTTPS_PROXY.
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: isURL(self) && self.matches('^https?://[^/@?#]+/?$')
                              message: url must be the URL of a proxy, such as http://proxy.example.com:3128; put credentials in credentialsSecretRef
                        noProxy:
                          type: array
                          description: Hosts to reach directly, such as sts.example.com, or .example.com for a whole domain.
                          maxItems: 32
                          x-kubernetes-list-type: set
                          items:
                            type: string
                            minLength: 1
                            maxLength: 253
                        credentialsSecretRef:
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
                          description: The Secret with the keys username and password, if the proxy requires authentication. Its annotation kvorum.io/send-to must list the proxy's URL.
                    credentialsSecretRef:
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
                      description: The Secret with the key accountKey. Set either this or serviceAccountName.
                    serviceAccountName:
                      type: string
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                          message: serviceAccountName must be the name of a ServiceAccount in the same namespace, such as etcd-backups
                      description: The ServiceAccount that Jobs run as. Its annotation azure.workload.identity/client-id must name an identity with the role Storage Blob Data Contributor.
                  x-kubernetes-validations:
                    - rule: has(self.credentialsSecretRef) != has(self.serviceAccountName)
                      message: "azure requires credentials: set exactly one of credentialsSecretRef and serviceAccountName"
                    - rule: "!has(self.serviceAccountName) || !has(self.endpoint) || self.endpoint.startsWith('https:')"
                      message: "serviceAccountName requires TLS: set endpoint to an https URL"
                persistentVolumeClaim:
                  type: object
                  description: Stores backups on an existing PersistentVolumeClaim.
                  required:
                    - claimName
                  properties:
                    claimName:
                      type: string
                      description: The name of the PersistentVolumeClaim, in the same namespace.
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                          message: claimName must be the name of a PersistentVolumeClaim, such as backups
                        - rule: self == oldSelf
                          message: "claimName is immutable, because existing backups would become unreachable: create another EtcdBackupStore"
                    path:
                      type: string
                      description: The directory within the volume.
                      default: ""
                      maxLength: 256
                      x-kubernetes-validations:
                        - rule: self == '' || (!self.startsWith('/') && !self.endsWith('/') && self.matches('^[A-Za-z0-9._/=-]+$') && !self.matches('(^|/)[.]{0,2}(/|$)'))
                          message: path must be a directory within the volume, without a leading or trailing '/' and without '..', such as etcd
                        - rule: self == oldSelf
                          message: "path is immutable, because existing backups would become unreachable: create another EtcdBackupStore"
                compression:
                  type: string
                  description: Zstd compresses new snapshots before they are encrypted and stored. Unset means None. A restore detects the format of each backup.
                  enum:
                    - None
                    - Zstd
                encryption:
                  type: object
                  description: Encrypts snapshots in the age format before they leave the Job. A snapshot contains all of the cluster's data.
                  required:
                    - keySecretRef
                  properties:
                    keySecretRef:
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
                      description: The Secret whose key.txt holds the output of age-keygen. The first identity encrypts, and all identities can decrypt.
                jobs:
                  type: object
                  description: "Settings for the Jobs that use this store: backups, deletions, restores and recoveries."
                  properties:
                    resources:
                      type: object
                      description: Resource requests and limits of the Jobs' containers, including ephemeral-storage. If unset, a Job requests 50m of CPU and 128Mi of memory, unless a LimitRange refuses that, and has no limits.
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
                    scratch:
                      type: object
                      description: Gives each Job that holds a snapshot a temporary volume, in place of the node's ephemeral storage. The volume is deleted with the Job.
                      properties:
                        storageClassName:
                          type: string
                          description: The StorageClass of the volumes. Defaults to the default StorageClass.
                          minLength: 1
                          maxLength: 253
                        size:
                          x-kubernetes-int-or-string: true
                          maxLength: 32
                          x-kubernetes-validations:
                            - rule: isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('256Mi'))
                              message: scratch.size must be a quantity of at least 256Mi, such as 50Gi
                          description: A fixed size for every volume. If unset, the operator sizes each volume for its Job.
                    inheritedMetadata:
                      type: object
                      description: Labels and annotations for new Jobs, archivers and scheduled backups that inherit none from an EtcdCluster, such as those of an external etcd or a deleted cluster.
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
                      description: The user and group IDs of the Jobs, in place of the cluster's. A container that mounts a member's volume keeps the cluster's IDs.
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
                    serviceAccountName:
                      type: string
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                          message: serviceAccountName must be the name of a ServiceAccount in the same namespace, such as etcd-backups
                      description: An existing ServiceAccount for the Jobs, in place of the cluster's. A serviceAccountName in s3 or azure takes precedence.
              x-kubernetes-validations:
                - rule: "[has(self.s3), has(self.azure), has(self.persistentVolumeClaim)].exists_one(isSet, isSet)"
                  message: set exactly one of s3, azure and persistentVolumeClaim
                - rule: has(self.s3) == has(oldSelf.s3) && has(self.azure) == has(oldSelf.azure)
                  message: "a store cannot switch between s3, azure and persistentVolumeClaim, because existing backups would become unreachable: create another EtcdBackupStore"
            status:
              type: object
              description: What the operator has recorded about the store.
              properties:
                destination:
                  type: string
                  maxLength: 4096
                  description: Where the backups go, and whether they are encrypted.
                lastChange:
                  type: object
                  description: The last change of the destination.
                  required:
                    - time
                    - from
                  properties:
                    time:
                      type: string
                      format: date-time
                      description: When the operator saw the change.
                    from:
                      type: string
                      maxLength: 4096
                      description: The destination before it.
                keptDisclosures:
                  type: array
                  description: The credentials that the store already sent before the operator began to require the annotation kvorum.io/send-to. Each stays allowed until the spec drops it, or its object gets that annotation.
                  maxItems: 4
                  x-kubernetes-list-type: atomic
                  items:
                    type: object
                    required:
                      - kind
                      - name
                      - origin
                    properties:
                      kind:
                        type: string
                        description: The kind of the credential's object.
                        enum:
                          - Secret
                          - ServiceAccount
                      name:
                        type: string
                        maxLength: 4096
                        description: The name of that object.
                      origin:
                        type: string
                        maxLength: 4096
                        description: The scheme, host and port of the server that gets the password or the token.
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Bucket
          type: string
          jsonPath: .spec.s3.bucket
          description: The S3 bucket.
        - name: Endpoint
          type: string
          jsonPath: .spec.s3.endpoint
          description: The S3 endpoint.
        - name: Claim
          type: string
          jsonPath: .spec.persistentVolumeClaim.claimName
          description: The PersistentVolumeClaim.
        - name: Container
          type: string
          jsonPath: .spec.azure.container
          description: The Azure blob container.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since the object was created.
{{- end }}
