# Generated from operator/types by `npm run generate`.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: etcdbackupschedules.kvorum.io
spec:
  group: kvorum.io
  scope: Namespaced
  names:
    kind: EtcdBackupSchedule
    listKind: EtcdBackupScheduleList
    plural: etcdbackupschedules
    singular: etcdbackupschedule
    categories:
      - kvorum
  versions:
    - name: v1alpha1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          description: EtcdBackupSchedule backs up a cluster on a cron schedule and deletes old backups.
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
              description: The cluster to back up, the schedule and the retention policy.
              required:
                - clusterRef
                - storeRef
                - schedule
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
                  description: The EtcdBackupStore that stores the backups.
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
                schedule:
                  type: string
                  description: The schedule, as five cron fields (minute, hour, day of month, month, day of week) or a macro such as @hourly, @daily or @weekly.
                  maxLength: 128
                  x-kubernetes-validations:
                    - rule: self.upperAscii().matches('^(([*]|[0-5]?[0-9](-[0-5]?[0-9])?)(/[1-9][0-9]?)?(,([*]|[0-5]?[0-9](-[0-5]?[0-9])?)(/[1-9][0-9]?)?)* +([*]|([01]?[0-9]|2[0-3])(-([01]?[0-9]|2[0-3]))?)(/[1-9][0-9]?)?(,([*]|([01]?[0-9]|2[0-3])(-([01]?[0-9]|2[0-3]))?)(/[1-9][0-9]?)?)* +([*]|(0?[1-9]|[12][0-9]|3[01])(-(0?[1-9]|[12][0-9]|3[01]))?)(/[1-9][0-9]?)?(,([*]|(0?[1-9]|[12][0-9]|3[01])(-(0?[1-9]|[12][0-9]|3[01]))?)(/[1-9][0-9]?)?)* +([*]|(0?[1-9]|1[0-2]|JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC)(-(0?[1-9]|1[0-2]|JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC))?)(/[1-9][0-9]?)?(,([*]|(0?[1-9]|1[0-2]|JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC)(-(0?[1-9]|1[0-2]|JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC))?)(/[1-9][0-9]?)?)* +([*]|([0-7]|SUN|MON|TUE|WED|THU|FRI|SAT)(-([0-7]|SUN|MON|TUE|WED|THU|FRI|SAT))?)(/[1-9][0-9]?)?(,([*]|([0-7]|SUN|MON|TUE|WED|THU|FRI|SAT)(-([0-7]|SUN|MON|TUE|WED|THU|FRI|SAT))?)(/[1-9][0-9]?)?)*|@HOURLY|@DAILY|@MIDNIGHT|@WEEKLY|@MONTHLY|@YEARLY|@ANNUALLY)$')
                      message: schedule must be five cron fields (minute hour day-of-month month day-of-week) such as '0 */6 * * *', or @hourly, @daily, @weekly, @monthly, @yearly; set the time zone in spec.timeZone
                timeZone:
                  type: string
                  description: The IANA time zone of the schedule, such as Europe/Berlin.
                  default: UTC
                  maxLength: 64
                  x-kubernetes-validations:
                    - rule: self.matches('^[A-Za-z][A-Za-z0-9_+-]*(/[A-Za-z0-9_+-]+){0,2}$') && self != 'Local'
                      message: timeZone must be an IANA name such as UTC or Europe/Berlin
                suspend:
                  type: boolean
                  description: If true, the operator starts no new backups.
                  default: false
                immediate:
                  type: boolean
                  description: If true, the operator takes the first backup as soon as this object is created.
                  default: false
                concurrencyPolicy:
                  type: string
                  description: What to do if a backup is due while another is running. Forbid skips the new backup.
                  enum:
                    - Forbid
                  default: Forbid
                startingDeadlineSeconds:
                  type: integer
                  format: int64
                  description: How many seconds after its scheduled time a backup may still start. A later backup is skipped. If unset, there is no deadline.
                  x-kubernetes-validations:
                    - rule: self >= 10 && self <= 604800
                      message: "startingDeadlineSeconds must be 10 to 604800: it is the number of seconds that a backup may start late"
                retention:
                  type: object
                  description: The retention policy. The operator deletes backups that exceed either limit, together with their snapshots. The count restarts after an in-place restore or a recovery, and the newest verified backup from before it stays. So do all backups of a lost cluster, and those that the archive needs. status.retained lists the backups that exist beyond the limits.
                  properties:
                    keepLast:
                      type: integer
                      format: int32
                      description: The number of backups to keep per cluster.
                      x-kubernetes-validations:
                        - rule: self >= 1 && self <= 1000
                          message: "retention.keepLast must be 1 to 1000: the last backup is always kept"
                    maxAge:
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: self.matches('^([0-9]+([.][0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1m')
                          message: retention.maxAge must be a duration of at least 1m, such as 720h for 30 days (the unit d is not supported)
                      description: How long to keep backups, such as 720h.
                  x-kubernetes-validations:
                    - rule: has(self.keepLast) || has(self.maxAge)
                      message: "retention requires a limit: set keepLast, maxAge or both, or omit retention to keep every backup"
                archive:
                  type: object
                  description: Runs an archiver that writes every change to the store, so that you can restore any moment since a backup. The store must be a bucket, a container or a ReadWriteMany volume.
                  properties:
                    period:
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: self.matches('^([0-9]+([.][0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('2m')
                          message: archive.period must be a duration from 1s to 2m
                      description: How often the archiver uploads. If the whole cluster is lost, so are the writes of one period.
                      default: 10s
                    keep:
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: self.matches('^([0-9]+([.][0-9]+)?(ms|s|m|h))+$')
                          message: must be a duration such as 100ms, 30s, 5m or 720h
                      description: How far back the archive reaches at least.
                      default: 168h
                rehearsal:
                  type: object
                  description: Restores a backup in a throwaway Job, starts a member on it and compares its hash. The condition Restorable shows the result.
                  required:
                    - schedule
                  properties:
                    schedule:
                      type: string
                      description: When to rehearse, in the format and the time zone of spec.schedule. The first rehearsal follows the first backup.
                      maxLength: 128
                      x-kubernetes-validations:
                        - rule: self.upperAscii().matches('^(([*]|[0-5]?[0-9](-[0-5]?[0-9])?)(/[1-9][0-9]?)?(,([*]|[0-5]?[0-9](-[0-5]?[0-9])?)(/[1-9][0-9]?)?)* +([*]|([01]?[0-9]|2[0-3])(-([01]?[0-9]|2[0-3]))?)(/[1-9][0-9]?)?(,([*]|([01]?[0-9]|2[0-3])(-([01]?[0-9]|2[0-3]))?)(/[1-9][0-9]?)?)* +([*]|(0?[1-9]|[12][0-9]|3[01])(-(0?[1-9]|[12][0-9]|3[01]))?)(/[1-9][0-9]?)?(,([*]|(0?[1-9]|[12][0-9]|3[01])(-(0?[1-9]|[12][0-9]|3[01]))?)(/[1-9][0-9]?)?)* +([*]|(0?[1-9]|1[0-2]|JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC)(-(0?[1-9]|1[0-2]|JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC))?)(/[1-9][0-9]?)?(,([*]|(0?[1-9]|1[0-2]|JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC)(-(0?[1-9]|1[0-2]|JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC))?)(/[1-9][0-9]?)?)* +([*]|([0-7]|SUN|MON|TUE|WED|THU|FRI|SAT)(-([0-7]|SUN|MON|TUE|WED|THU|FRI|SAT))?)(/[1-9][0-9]?)?(,([*]|([0-7]|SUN|MON|TUE|WED|THU|FRI|SAT)(-([0-7]|SUN|MON|TUE|WED|THU|FRI|SAT))?)(/[1-9][0-9]?)?)*|@HOURLY|@DAILY|@MIDNIGHT|@WEEKLY|@MONTHLY|@YEARLY|@ANNUALLY)$')
                          message: schedule must be five cron fields (minute hour day-of-month month day-of-week) such as '0 */6 * * *', or @hourly, @daily, @weekly, @monthly, @yearly; set the time zone in spec.timeZone
              x-kubernetes-validations:
                - rule: "!has(self.external) || !has(self.archive)"
                  message: "an archive needs an EtcdCluster: remove archive or external"
            status:
              type: object
              description: The observed state of the schedule.
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                  description: The metadata.generation that this status is based on.
                destination:
                  type: string
                  maxLength: 4096
                  description: Where the backups go, and whether they are encrypted.
                lastScheduleTime:
                  type: string
                  format: date-time
                  description: The scheduled time of the last backup that was started.
                lastSuccessfulTime:
                  type: string
                  format: date-time
                  description: When the last successful backup completed.
                nextScheduleTime:
                  type: string
                  format: date-time
                  description: When the next backup is due.
                skippedRuns:
                  type: integer
                  format: int64
                  description: The number of backups skipped because another was running or the starting deadline had passed.
                active:
                  type: array
                  description: The backups that are running.
                  maxItems: 16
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
                        maxLength: 4096
                        description: The name of the EtcdBackup.
                retained:
                  type: array
                  description: The backups of this schedule that exist beyond the limits in spec.retention. Lists at most 256.
                  maxItems: 256
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                  items:
                    type: object
                    required:
                      - name
                      - reason
                    properties:
                      name:
                        type: string
                        maxLength: 4096
                        description: The name of the EtcdBackup.
                      reason:
                        type: string
                        description: "Why the backup still exists. Restoring: an EtcdRestore is reading it. Rehearsed: it is being rehearsed, or was the last to pass a rehearsal. LastVerified: no newer backup of the same data is verified. EarlierData: it precedes a restore, a recovery or the loss of the cluster. Archive: the archive needs it. Failed: failed backups are counted separately. Deleting: its snapshot is being deleted."
                        enum:
                          - Restoring
                          - LastVerified
                          - EarlierData
                          - Failed
                          - Deleting
                          - Rehearsed
                          - Archive
                archive:
                  type: object
                  description: What the archive holds of the cluster's current data.
                  properties:
                    clusterID:
                      type: string
                      maxLength: 4096
                      description: The ID of the archived cluster, in hex. An in-place restore or a recovery starts another archive.
                    recoverableFrom:
                      type: string
                      format: date-time
                      description: The earliest time from which the archive has no gap. Absent until a backup starts it.
                    time:
                      type: string
                      format: date-time
                      description: The latest time that can be restored.
                    revision:
                      type: integer
                      format: int64
                      description: The latest revision that can be restored.
                    untimed:
                      type: array
                      description: The spans in the window during which the archiver could not see the cluster. Their writes can be restored by revision, but not by time.
                      maxItems: 32
                      x-kubernetes-list-type: atomic
                      items:
                        type: object
                        description: One span. Both of its ends can be restored.
                        required:
                          - from
                          - to
                        properties:
                          from:
                            type: string
                            format: date-time
                            description: When the archiver last saw the cluster.
                          to:
                            type: string
                            format: date-time
                            description: When the archiver saw the cluster again.
                    lagSeconds:
                      type: integer
                      format: int64
                      description: How long the cluster may have had writes that the archive cannot restore, rounded down to ten seconds.
                    lastGap:
                      type: string
                      maxLength: 4096
                      description: The newest revisions that were compacted before the archiver read them, or whose segments are lost.
                    skippedBackups:
                      type: integer
                      format: int64
                      description: The number of backups whose manifest cannot be read. The archiver's log names them.
                    previous:
                      type: object
                      description: Where the archive of the data before the last in-place restore or recovery ends.
                      required:
                        - clusterID
                      properties:
                        clusterID:
                          type: string
                          maxLength: 4096
                          description: The ID of the previous cluster, in hex.
                        revision:
                          type: integer
                          format: int64
                          description: The latest revision that could be restored when the previous archive ended.
                rehearsal:
                  type: object
                  description: The state of the rehearsals.
                  properties:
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
                    nextTime:
                      type: string
                      format: date-time
                      description: When the next rehearsal is due.
                    backup:
                      type: string
                      maxLength: 4096
                      description: The EtcdBackup of the last rehearsal that ended, whatever its result.
                    jobUID:
                      type: string
                      maxLength: 4096
                      description: The UID of that rehearsal's Job.
                lastRehearsal:
                  type: object
                  description: The last rehearsal that passed. The retention policy keeps its backup.
                  required:
                    - backup
                    - revision
                    - time
                    - seconds
                  properties:
                    backup:
                      type: string
                      maxLength: 4096
                      description: The EtcdBackup that was restored.
                    revision:
                      type: integer
                      format: int64
                      description: The revision of that backup.
                    time:
                      type: string
                      format: date-time
                      description: When the member was ready.
                    seconds:
                      type: integer
                      format: int64
                      description: The time from the creation of the Job until the member was ready.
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
            - rule: self.metadata.name.size() <= 41 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
              message: "the name of an EtcdBackupSchedule must have at most 41 characters (lower-case letters, digits and '-') and start with a letter: the names of its backups consist of this name and a timestamp"
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Cluster
          type: string
          jsonPath: .spec.clusterRef.name
          description: The cluster to back up.
        - name: Schedule
          type: string
          jsonPath: .spec.schedule
          description: The cron schedule.
        - name: TimeZone
          type: string
          jsonPath: .spec.timeZone
          description: The schedule's time zone.
        - name: Suspend
          type: string
          jsonPath: .spec.suspend
          description: Whether the schedule is suspended.
        - name: LastSuccess
          type: date
          jsonPath: .status.lastSuccessfulTime
          description: Time since the last successful backup.
        - name: Next
          type: string
          jsonPath: .status.nextScheduleTime
          description: When the next backup is due.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since the object was created.
