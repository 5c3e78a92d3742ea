/**
 * The error codes of Jobs. A code is Transient if a retry can succeed without manual intervention. Some codes occur
 * only in a rehearsal, which is a test restore of a backup.
 */
const JOB_ERRORS = {
  StoreUnreachable: "Transient",
  StoreRefused: "Permanent",
  StoreInvalid: "Permanent",
  StoreFull: "Permanent",
  StoreFailed: "Transient",
  /** A Secret or ConfigMap that the store references does not exist yet. */
  ReferenceNotFound: "Transient",
  BackupNotFound: "Permanent",
  /** Several clusters of one name have backups, and none descends from all the others. */
  SeveralClusters: "Permanent",
  BackupExists: "Permanent",
  /** An object is in a cold storage tier of the store, such as Glacier. */
  ObjectArchived: "Permanent",
  /** In a rehearsal: the archive of changes cannot rebuild the revision that the status reports as restorable. */
  ArchiveBroken: "Permanent",
  /** The archive does not cover the requested time or revision. */
  TargetNotCovered: "Permanent",
  NoHealthyMember: "Transient",
  /** The backup differs from the data that was stored. */
  Damaged: "Permanent",
  /** The object is not a backup, or is a backup in an unsupported format. */
  Foreign: "Permanent",
  /** The backup is encrypted, and none of the keys decrypts it. */
  KeyNotFound: "Permanent",
  /** The target volume already contains data. */
  VolumeOccupied: "Permanent",
  /** The member volume to back up contains no data. */
  VolumeEmpty: "Permanent",
  /** The member volume to back up contains corrupt data. */
  VolumeUnreadable: "Permanent",
  /** One of the pod's disks is too small. */
  NoSpace: "Permanent",
  /** In a rehearsal: the members' memory limit is too small for the backup. */
  OutOfMemory: "Permanent",
  /** In a rehearsal: the member does not serve the restored data. */
  MemberFailed: "Permanent",
  /** An external etcd rejects the credentials. */
  LoginRefused: "Permanent",
  /** An external etcd's certificate cannot be verified. */
  CertificateRefused: "Permanent",
  /** The Job has transferred no data for a long time. */
  Stalled: "Transient",
  InvalidArguments: "Permanent",
  Unexpected: "Transient",
} as const;

/** The cause of a Job's failure, used as the reason of a condition. */
export type JobErrorCode = keyof typeof JOB_ERRORS;

/** Checks whether a retry can succeed without manual intervention. */
export function isTransientJobError(code: JobErrorCode): boolean {
  return JOB_ERRORS[code] === "Transient";
}

/** Checks whether a reason is a Job error that recurs until an administrator changes something. */
export function needsManualIntervention(reason: string): boolean {
  return Object.hasOwn(JOB_ERRORS, reason) && !isTransientJobError(reason as JobErrorCode);
}

/** Checks whether a backup's failure reason means that no data can be read from the member's volume. */
export function isUnreadableReason(reason: string | undefined): boolean {
  return reason === "VolumeEmpty" || reason === "VolumeUnreadable" || reason === "VolumeUnreachable";
}
