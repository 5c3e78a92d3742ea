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
          description: Backups of a cluster at certain times.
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
              description: What to back up, when, and for how long.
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
                      description: Name of the object, in the same namespace.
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
                      description: Name of the object, in the same namespace.
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                          message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store"
                  description: The EtcdBackupStore that the backups go to.
                schedule:
                  type: string
                  description: When, as five cron fields (minute, hour, day of month, month, day of week) or @hourly, @daily, @weekly.
                  maxLength: 128
                  x-kubernetes-validations:
                    - rule: self.upperAscii().matches('^(([*]|[0-5]?[0-9](-[0-5]?[0-9])?)(/[1-9][0-9]?)?(,([*]|[0-5]?[0-9](-[0-5]?[0-9])?)(/[1-9][0-9]?)?)* +([*]|([01]?[0-9]|2[0-3])(-([01]?[0-9]|2[0-3]))?)(/[1-9][0-9]?)?(,([*]|([01]?[0-9]|2[0-3])(-([01]?[0-9]|2[0-3]))?)(/[1-9][0-9]?)?)* +([*]|(0?[1-9]|[12][0-9]|3[01])(-(0?[1-9]|[12][0-9]|3[01]))?)(/[1-9][0-9]?)?(,([*]|(0?[1-9]|[12][0-9]|3[01])(-(0?[1-9]|[12][0-9]|3[01]))?)(/[1-9][0-9]?)?)* +([*]|(0?[1-9]|1[0-2]|JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC)(-(0?[1-9]|1[0-2]|JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC))?)(/[1-9][0-9]?)?(,([*]|(0?[1-9]|1[0-2]|JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC)(-(0?[1-9]|1[0-2]|JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC))?)(/[1-9][0-9]?)?)* +([*]|([0-7]|SUN|MON|TUE|WED|THU|FRI|SAT)(-([0-7]|SUN|MON|TUE|WED|THU|FRI|SAT))?)(/[1-9][0-9]?)?(,([*]|([0-7]|SUN|MON|TUE|WED|THU|FRI|SAT)(-([0-7]|SUN|MON|TUE|WED|THU|FRI|SAT))?)(/[1-9][0-9]?)?)*|@HOURLY|@DAILY|@MIDNIGHT|@WEEKLY|@MONTHLY|@YEARLY|@ANNUALLY)$')
                      message: schedule must be five cron fields (minute hour day-of-month month day-of-week) such as '0 */6 * * *', or @hourly, @daily, @weekly, @monthly, @yearly; the time zone is spec.timeZone
                timeZone:
                  type: string
                  description: Time zone of the schedule, by its IANA name such as Europe/Berlin.
                  default: UTC
                  maxLength: 64
                  x-kubernetes-validations:
                    - rule: self.matches('^[A-Za-z][A-Za-z0-9_+-]*(/[A-Za-z0-9_+-]+){0,2}$') && self != 'Local'
                      message: timeZone must be an IANA name such as UTC or Europe/Berlin
                suspend:
                  type: boolean
                  description: Whether no further backups are begun.
                  default: false
                immediate:
                  type: boolean
                  description: Whether the first backup is taken as soon as this object is made, without waiting for the schedule.
                  default: false
                concurrencyPolicy:
                  type: string
                  description: "What happens when a backup is due while another one runs: Forbid skips it."
                  enum:
                    - Forbid
                  default: Forbid
                startingDeadlineSeconds:
                  type: integer
                  format: int64
                  description: How late a backup may begin; a later one is skipped. Any time when left out.
                  x-kubernetes-validations:
                    - rule: self >= 10 && self <= 604800
                      message: "startingDeadlineSeconds must be 10 to 604800: write how many seconds late a backup may begin"
                retention:
                  type: object
                  description: Which backups of this schedule to keep. What is beyond either bound is deleted together with its snapshot. The count starts again after a restore in place, a recovery or a re-creation of the cluster, and the newest verified backup from before stays until you delete it. status.retained names every backup that exists beyond the bounds.
                  properties:
                    keepLast:
                      type: integer
                      format: int32
                      description: How many to keep of each cluster.
                      x-kubernetes-validations:
                        - rule: self >= 1 && self <= 1000
                          message: "retention.keepLast must be 1 to 1000: the last backup is always kept"
                    maxAge:
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: self.matches('^([0-9]+([.][0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1m')
                          message: retention.maxAge must be a duration of at least 1m, such as 720h for 30 days (there is no unit d)
                      description: How long to keep them, such as 720h.
                  x-kubernetes-validations:
                    - rule: has(self.keepLast) || has(self.maxAge)
                      message: "retention needs a bound: write keepLast, maxAge or both, or leave retention out to keep every backup"
            status:
              type: object
              description: What the schedule did, and what comes next.
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                  description: The metadata.generation that this status is about.
                lastScheduleTime:
                  type: string
                  format: date-time
                  description: The time of the schedule for which the last backup was begun.
                lastSuccessfulTime:
                  type: string
                  format: date-time
                  description: When the last backup that succeeded was complete.
                nextScheduleTime:
                  type: string
                  format: date-time
                  description: When the next backup is due.
                skippedRuns:
                  type: integer
                  format: int64
                  description: "Backups that were not begun: another one ran, or it was too late."
                active:
                  type: array
                  description: The backups that run.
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
                        description: Name of the EtcdBackup.
                retained:
                  type: array
                  description: The backups of this schedule that exist in addition to those that spec.retention keeps; at most 256.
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
                        description: Name of the EtcdBackup.
                      reason:
                        type: string
                        description: "Restoring: an EtcdRestore reads it. LastVerified: no newer backup of its data is verified. EarlierData: it precedes a restore, a recovery or a re-creation of the cluster, so newer backups do not replace it. Failed: failures are counted apart. Deleting: its snapshot is being deleted."
                        enum:
                          - Restoring
                          - LastVerified
                          - EarlierData
                          - Failed
                          - Deleting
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
            - rule: self.metadata.name.size() <= 41 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
              message: "the name of an EtcdBackupSchedule must have at most 41 characters, lower-case letters, digits and '-', and begin with a letter: its backups are named after it and the time"
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Cluster
          type: string
          jsonPath: .spec.clusterRef.name
          description: What is backed up.
        - name: Schedule
          type: string
          jsonPath: .spec.schedule
          description: When.
        - name: TimeZone
          type: string
          jsonPath: .spec.timeZone
          description: Where.
        - name: Suspend
          type: string
          jsonPath: .spec.suspend
          description: Whether it rests.
        - name: LastSuccess
          type: date
          jsonPath: .status.lastSuccessfulTime
          description: The last that succeeded.
        - name: Next
          type: string
          jsonPath: .status.nextScheduleTime
          description: When the next one is due.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since it was made.
