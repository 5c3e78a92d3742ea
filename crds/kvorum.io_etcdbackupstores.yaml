# Generated from operator/types by `npm run generate`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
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
          description: "A place for backups: a bucket of an S3-compatible server, or a volume."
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
              description: "Where the backups are: in a bucket or on a volume."
              properties:
                s3:
                  type: object
                  description: A bucket of an S3-compatible server.
                  required:
                    - bucket
                  properties:
                    bucket:
                      type: string
                      description: Name of the bucket, which must exist.
                      maxLength: 63
                      x-kubernetes-validations:
                        - rule: self.matches('^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$') && !self.contains('..') && !self.matches('^[0-9]+[.][0-9]+[.][0-9]+[.][0-9]+$')
                          message: "bucket must be a bucket's name: 3 to 63 lower-case letters, digits, '-' and '.'; what follows it in a URL is spec.s3.prefix"
                        - rule: self == oldSelf
                          message: "bucket cannot change, or the backups in it would be lost: write another EtcdBackupStore"
                    prefix:
                      type: string
                      description: What the keys begin with, such as team-a/production.
                      default: ""
                      maxLength: 256
                      x-kubernetes-validations:
                        - rule: self == '' || (!self.startsWith('/') && !self.endsWith('/') && self.matches('^[A-Za-z0-9._/=-]+$') && !self.matches('(^|/)[.]{0,2}(/|$)'))
                          message: prefix must be a path without '/' at its ends and without '..', such as team-a/production
                        - rule: self == oldSelf
                          message: "prefix cannot change, or the backups below it would be lost: write another EtcdBackupStore"
                    endpoint:
                      type: string
                      description: URL of the server; AWS when left out.
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: isURL(self) && url(self).getScheme() in ['http', 'https'] && url(self).getHostname() != '' && url(self).getEscapedPath() in ['', '/'] && size(url(self).getQuery()) == 0
                          message: endpoint must be a URL of a server alone, such as https://s3.example.com:9000; the bucket is spec.s3.bucket
                    region:
                      type: string
                      description: Region of the bucket.
                      default: us-east-1
                      maxLength: 64
                      x-kubernetes-validations:
                        - rule: self.matches('^[a-z0-9-]+$')
                          message: region must be a name such as us-east-1 or eu-central-1
                    forcePathStyle:
                      type: boolean
                      description: Whether the bucket goes into the path of a URL, not into its host name. Most servers but AWS want that.
                      default: false
                    caCertificateRef:
                      type: object
                      description: What holds, as ca.crt, the authority that signed the certificate of endpoint or stsEndpoint, if that is a private one. Nobody else is trusted for this store then.
                      required:
                        - name
                      properties:
                        kind:
                          type: string
                          description: What it is.
                          enum:
                            - ConfigMap
                            - Secret
                          default: ConfigMap
                        name:
                          type: string
                          description: Name of the object, in the same namespace.
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                              message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                    proxy:
                      type: object
                      description: The HTTP proxy through which the Jobs reach the S3 and STS servers. They reach the members directly.
                      required:
                        - url
                      properties:
                        url:
                          type: string
                          description: URL of the proxy, as HTTPS_PROXY would hold it.
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: isURL(self) && self.matches('^https?://[^/@?#]+/?$')
                              message: url must be the URL of a proxy, such as http://proxy.example.com:3128; a login goes into credentialsSecretRef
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
                              description: Name of the object, in the same namespace.
                              maxLength: 253
                              x-kubernetes-validations:
                                - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                          description: The Secret with the keys username and password, if the proxy needs a login.
                    credentialsSecretRef:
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
                      description: The Secret with the keys accessKeyId and secretAccessKey; not needed with serviceAccountName.
                    serviceAccountName:
                      type: string
                      description: "The ServiceAccount that the Jobs run as, whose role may use the bucket: by an annotation such as eks.amazonaws.com/role-arn, or by an association of EKS Pod Identity."
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                          message: serviceAccountName must be the name of a ServiceAccount in the same namespace, such as etcd-backups
                    stsEndpoint:
                      type: string
                      description: URL of a server that gives keys for a token of the ServiceAccount with the audience sts.min.io, as MinIO's does. Left out where the cloud gives pods what they need.
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: isURL(self) && url(self).getScheme() == 'https' && url(self).getHostname() != '' && size(url(self).getQuery()) == 0
                          message: stsEndpoint must be an https URL, such as https://sts.minio-operator.svc.cluster.local:4223/sts/my-tenant
                  x-kubernetes-validations:
                    - rule: has(self.credentialsSecretRef) != has(self.serviceAccountName)
                      message: "a bucket is used by somebody: write either credentialsSecretRef, or serviceAccountName for one whose role may use it"
                    - rule: "!has(self.stsEndpoint) || has(self.serviceAccountName)"
                      message: "stsEndpoint gives keys to a ServiceAccount: write serviceAccountName, too"
                    - rule: "!has(self.caCertificateRef) || (has(self.endpoint) && (self.endpoint.startsWith('https:') || has(self.stsEndpoint)))"
                      message: "caCertificateRef is for an endpoint with a certificate: write endpoint as https://…, or leave it out"
                persistentVolumeClaim:
                  type: object
                  description: A PersistentVolumeClaim, which must exist.
                  required:
                    - claimName
                  properties:
                    claimName:
                      type: string
                      description: Name of the claim, in the same namespace.
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                          message: claimName must be the name of a PersistentVolumeClaim, such as backups
                        - rule: self == oldSelf
                          message: "claimName cannot change, or the backups in it would be lost: write another EtcdBackupStore"
                    path:
                      type: string
                      description: Folder within the volume.
                      default: ""
                      maxLength: 256
                      x-kubernetes-validations:
                        - rule: self == '' || (!self.startsWith('/') && !self.endsWith('/') && self.matches('^[A-Za-z0-9._/=-]+$') && !self.matches('(^|/)[.]{0,2}(/|$)'))
                          message: path must be a folder within the volume, without '/' at its ends and without '..', such as etcd
                        - rule: self == oldSelf
                          message: "path cannot change, or the backups in it would be lost: write another EtcdBackupStore"
                encryption:
                  type: object
                  description: Encrypts snapshots before they leave the Job, in the format of the age tool. They hold all that the cluster does.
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
                          description: Name of the object, in the same namespace.
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                              message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                      description: The Secret with the key key.txt, as age-keygen writes it. The first identity in it encrypts, all of them decrypt.
                jobs:
                  type: object
                  description: "Settings of the Jobs that use this store: backups, deletions, restores and recoveries."
                  properties:
                    resources:
                      type: object
                      description: Requests and limits of the Jobs' containers, including ephemeral-storage. When unset, a Job requests 50m of CPU and 128Mi of memory and has no limits.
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
              x-kubernetes-validations:
                - rule: has(self.s3) != has(self.persistentVolumeClaim)
                  message: "a store is one place: write either s3 or persistentVolumeClaim"
                - rule: has(self.s3) == has(oldSelf.s3)
                  message: "a store cannot move between s3 and persistentVolumeClaim, or its backups would be lost: write another EtcdBackupStore"
      additionalPrinterColumns:
        - name: Bucket
          type: string
          jsonPath: .spec.s3.bucket
          description: The bucket.
        - name: Endpoint
          type: string
          jsonPath: .spec.s3.endpoint
          description: The server.
        - name: Claim
          type: string
          jsonPath: .spec.persistentVolumeClaim.claimName
          description: The claim.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since it was made.
