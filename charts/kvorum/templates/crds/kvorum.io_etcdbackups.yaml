{{- if .Values.crds.install }}
# Generated from operator/types by `npm run generate`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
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
          description: One backup of a cluster, taken once.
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
              description: What to back up, and where to. Only deletionPolicy can change.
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
                      description: Name of the object, in the same namespace.
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                          message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                  description: The EtcdCluster to back up.
                member:
                  type: string
                  description: "Take the snapshot from this pod alone, also while the cluster has no quorum: it holds what that member knows, which may lack the last writes. A healthy follower is taken when left out."
                  minLength: 1
                  maxLength: 63
                fromVolume:
                  type: boolean
                  description: "Read the volume of that member instead of asking it. The backup fails if the member has a pod: hibernate the cluster first. A recovery takes such backups by itself."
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
                  description: The EtcdBackupStore that the backup goes to.
                deletionPolicy:
                  type: string
                  description: "What becomes of the stored snapshot when this object is deleted: Retain keeps it, Delete deletes it."
                  enum:
                    - Retain
                    - Delete
                  default: Retain
              x-kubernetes-validations:
                - rule: self.clusterRef == oldSelf.clusterRef && self.storeRef == oldSelf.storeRef && has(self.member) == has(oldSelf.member) && (!has(self.member) || self.member == oldSelf.member)
                  message: "clusterRef, storeRef and member of an EtcdBackup cannot change: a backup is taken once. Write another EtcdBackup"
                - rule: (has(self.fromVolume) && self.fromVolume) == (has(oldSelf.fromVolume) && oldSelf.fromVolume)
                  message: "fromVolume of an EtcdBackup cannot change: a backup is taken once. Write another EtcdBackup"
                - rule: "!has(self.fromVolume) || !self.fromVolume || has(self.member)"
                  message: "fromVolume needs to know whose volume it is: write the name of a pod into member"
            status:
              type: object
              description: What was backed up.
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                  description: The metadata.generation that this status is about.
                phase:
                  type: string
                  description: "Where the backup is. Completed: stored. Verified: read back from the store, and intact."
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
                  description: Id of the cluster, in hex.
                clusterUID:
                  type: string
                  maxLength: 4096
                  description: UID of the EtcdCluster object.
                revision:
                  type: integer
                  format: int64
                  description: The exact revision of the snapshot.
                raftTerm:
                  type: integer
                  format: int64
                  description: The raft term of the member when the snapshot was taken.
                raftIndex:
                  type: integer
                  format: int64
                  description: The last log entry that the snapshot holds.
                logTrouble:
                  type: string
                  maxLength: 4096
                  description: "With fromVolume: why the member's last writes may be missing."
                uri:
                  type: string
                  maxLength: 4096
                  description: Where the snapshot is, such as s3://bucket/key.
                key:
                  type: string
                  maxLength: 4096
                  description: Its key within the store, as a restore takes it.
                sizeBytes:
                  type: integer
                  format: int64
                  description: Size of the snapshot.
                sha256:
                  type: string
                  maxLength: 4096
                  description: Checksum of the stored bytes.
                hashKV:
                  type: integer
                  format: int64
                  description: HashKV at the revision, to compare with that of a restored cluster.
                serverVersion:
                  type: string
                  maxLength: 4096
                  description: Release of Kvorum that made it.
                startedAt:
                  type: string
                  format: date-time
                  description: When it began.
                completedAt:
                  type: string
                  format: date-time
                  description: When it was stored.
                verifiedAt:
                  type: string
                  format: date-time
                  description: When it was last read back and found intact.
                message:
                  type: string
                  maxLength: 4096
                  description: What it waits for, or why it failed.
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
            - rule: self.metadata.name.size() <= 56 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
              message: "the name of an EtcdBackup must have at most 56 characters, lower-case letters, digits and '-', and begin with a letter: its Jobs are named after it"
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Cluster
          type: string
          jsonPath: .spec.clusterRef.name
          description: What was backed up.
        - name: Phase
          type: string
          jsonPath: .status.phase
          description: Where the backup is.
        - name: Revision
          type: integer
          jsonPath: .status.revision
          description: Revision that it holds.
        - name: Bytes
          type: integer
          jsonPath: .status.sizeBytes
          description: Size of the snapshot.
        - name: Completed
          type: date
          jsonPath: .status.completedAt
          description: Time since it was stored.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since it was made.
        - name: URI
          type: string
          jsonPath: .status.uri
          description: Where the snapshot is.
          priority: 1
{{- end }}
