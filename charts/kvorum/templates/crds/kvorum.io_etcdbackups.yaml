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
  name: etcdbackups.kvorum.io
spec:
  group: kvorum.io
  scope: Namespaced
  names:
    kind: EtcdBackup
    listKind: EtcdBackupList
    plural: etcdbackups
    singular: etcdbackup
    categories:
      - kvorum
  versions:
    - name: v1alpha1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          description: EtcdBackup is a one-time backup of a cluster.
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
              description: The cluster to back up and the destination. Only deletionPolicy can be changed.
              required:
                - clusterRef
                - storeRef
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
                  description: The EtcdCluster to back up.
                member:
                  type: string
                  description: The pod to take the snapshot from, even if the cluster has no quorum. The snapshot may then lack the latest writes. Defaults to a healthy follower.
                  minLength: 1
                  maxLength: 63
                fromVolume:
                  type: boolean
                  description: If true, reads the member's volume instead of connecting to the member. Unless the volume is a kept copy, the backup fails if the member has a pod, so hibernate the cluster first. A recovery takes such backups automatically.
                fromArchive:
                  type: object
                  description: Builds the snapshot from the store's archive instead of taking it from the cluster, which need not exist. Without time and revision, it has the newest archived revision.
                  properties:
                    time:
                      type: string
                      format: date-time
                      description: The moment to restore, in RFC 3339. The snapshot has no write that was made after it.
                    revision:
                      type: integer
                      format: int64
                      description: The revision to restore.
                      minimum: 1
                    namespace:
                      type: string
                      description: The namespace of the archived cluster. Defaults to this object's namespace.
                      maxLength: 63
                    clusterUID:
                      type: string
                      description: The UID of the EtcdCluster, if several have had this name.
                      maxLength: 64
                    clusterID:
                      type: string
                      description: The cluster ID in hex, if the cluster has had several.
                      maxLength: 16
                  x-kubernetes-validations:
                    - rule: "!has(self.time) || !has(self.revision)"
                      message: set fromArchive.time or fromArchive.revision, not both
                external:
                  type: object
                  description: Takes the snapshot from an etcd of version 3.5 or newer that the operator does not run. clusterRef is then only the name under which the store keeps it.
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
                      description: A Secret with the CA in ca.crt, a client certificate in tls.crt and tls.key, or both. The Secret needs the label kvorum.io/external-etcd=true.
                    tlsServerName:
                      type: string
                      description: The DNS name or IP address that the etcd's certificate must have. Defaults to each endpoint's host.
                      maxLength: 253
                      pattern: ^[A-Za-z0-9:][-A-Za-z0-9.:]*$
                    insecureSkipTLSVerify:
                      type: boolean
                      description: If true, accepts any certificate from the etcd, such as one that it made with --auto-tls. Whatever responds at the endpoints then gets the password.
                  x-kubernetes-validations:
                    - rule: self.endpoints.all(e, e.startsWith('https:')) || (!has(self.tlsSecretRef) && self.endpoints.all(e, e.startsWith('http:')))
                      message: external.endpoints must all begin with https://, or, without tlsSecretRef, all with http://
                    - rule: "!(has(self.tlsServerName) || (has(self.insecureSkipTLSVerify) && self.insecureSkipTLSVerify)) || self.endpoints.all(e, e.startsWith('https:'))"
                      message: "tlsServerName and insecureSkipTLSVerify apply only to TLS: use endpoints that begin with https://"
                    - rule: "!(has(self.tlsServerName) && (has(self.insecureSkipTLSVerify) && self.insecureSkipTLSVerify))"
                      message: "insecureSkipTLSVerify would ignore tlsServerName: set only one of them"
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
                  description: The EtcdBackupStore that stores the backup.
                deletionPolicy:
                  type: string
                  description: What happens to the stored snapshot when this object is deleted. Retain keeps it, and Delete deletes it. Expire, which a schedule sets, keeps it too, unless the schedule's retention deletes the object.
                  enum:
                    - Retain
                    - Delete
                    - Expire
                  default: Retain
              x-kubernetes-validations:
                - rule: self.clusterRef == oldSelf.clusterRef && self.storeRef == oldSelf.storeRef && has(self.member) == has(oldSelf.member) && (!has(self.member) || self.member == oldSelf.member)
                  message: "clusterRef, storeRef and member are immutable, because a backup runs only once: create another EtcdBackup"
                - rule: (has(self.fromVolume) && self.fromVolume) == (has(oldSelf.fromVolume) && oldSelf.fromVolume)
                  message: "fromVolume is immutable, because a backup runs only once: create another EtcdBackup"
                - rule: "!has(self.fromVolume) || !self.fromVolume || has(self.member)"
                  message: "fromVolume requires member: set member to the name of the pod whose volume to read"
                - rule: has(self.fromArchive) == has(oldSelf.fromArchive) && (!has(self.fromArchive) || self.fromArchive == oldSelf.fromArchive)
                  message: "fromArchive is immutable, because a backup runs only once: create another EtcdBackup"
                - rule: "!has(self.fromArchive) || !has(self.member)"
                  message: "fromArchive reads the store and no member: remove member"
                - rule: has(self.external) == has(oldSelf.external) && (!has(self.external) || self.external == oldSelf.external)
                  message: "external is immutable, because a backup runs only once: create another EtcdBackup"
                - rule: "!has(self.external) || (!has(self.member) && !has(self.fromArchive))"
                  message: "external reads another etcd: remove member and fromArchive"
            status:
              type: object
              description: The observed state of the backup.
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                  description: The metadata.generation that this status is based on.
                phase:
                  type: string
                  description: "The phase of the backup. Completed: the snapshot is stored. Verified: the snapshot was read back from the store and is intact."
                  enum:
                    - Pending
                    - Running
                    - Completed
                    - Verified
                    - Failed
                member:
                  type: string
                  maxLength: 4096
                  description: The pod that the snapshot was taken from.
                clusterID:
                  type: string
                  maxLength: 4096
                  description: The cluster ID, in hex.
                clusterUID:
                  type: string
                  maxLength: 4096
                  description: The UID of the EtcdCluster.
                revision:
                  type: integer
                  format: int64
                  description: The exact revision of the snapshot.
                sourceRevision:
                  type: integer
                  format: int64
                  description: For an external etcd, its revision when the backup ended. Writes after status.revision are not in the snapshot.
                raftTerm:
                  type: integer
                  format: int64
                  description: The member's Raft term when the snapshot was taken.
                raftIndex:
                  type: integer
                  format: int64
                  description: The index of the last Raft log entry in the snapshot.
                logTrouble:
                  type: string
                  maxLength: 4096
                  description: The reason why the member's latest writes may be missing or wrong.
                uri:
                  type: string
                  maxLength: 4096
                  description: The URL of the snapshot, such as s3://bucket/key.
                key:
                  type: string
                  maxLength: 4096
                  description: The snapshot's key in the store. An EtcdRestore accepts it as source.snapshot.key.
                sizeBytes:
                  type: integer
                  format: int64
                  description: The size of the stored snapshot in bytes.
                uncompressedBytes:
                  type: integer
                  format: int64
                  description: For a compressed snapshot, its size in bytes before the compression.
                sha256:
                  type: string
                  maxLength: 4096
                  description: The SHA-256 checksum of the stored snapshot.
                hashKV:
                  type: integer
                  format: int64
                  description: The HashKV at the snapshot's revision, for comparison with a restored cluster.
                serverVersion:
                  type: string
                  maxLength: 4096
                  description: The Kvorum version that produced the snapshot.
                startedAt:
                  type: string
                  format: date-time
                  description: When the backup started.
                completedAt:
                  type: string
                  format: date-time
                  description: When the snapshot was stored.
                verifiedAt:
                  type: string
                  format: date-time
                  description: When the snapshot was last read back and found intact.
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
                  description: What the backup is waiting for, or why it failed.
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
            - rule: self.metadata.name.size() <= 56 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
              message: "the name of an EtcdBackup must have at most 56 characters (lower-case letters, digits and '-') and start with a letter: the names of its Jobs are derived from it"
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Cluster
          type: string
          jsonPath: .spec.clusterRef.name
          description: The cluster that is backed up.
        - name: Phase
          type: string
          jsonPath: .status.phase
          description: The phase of the backup.
        - name: Revision
          type: integer
          jsonPath: .status.revision
          description: The revision of the snapshot.
        - name: Bytes
          type: integer
          jsonPath: .status.sizeBytes
          description: The size of the stored snapshot in bytes.
        - name: Completed
          type: date
          jsonPath: .status.completedAt
          description: Time since the snapshot was stored.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since the object was created.
        - name: URI
          type: string
          jsonPath: .status.uri
          description: The URL of the snapshot.
          priority: 1
{{- end }}
