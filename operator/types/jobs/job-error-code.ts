/** What Jobs can fail with, and whether another try may end better although nobody changes anything. */
const JOB_ERRORS = {
  StoreUnreachable: "Transient",
  StoreRefused: "Permanent",
  StoreInvalid: "Permanent",
  StoreFull: "Permanent",
  StoreFailed: "Transient",
  /** A Secret or ConfigMap that the store names and that is not there yet. */
  ReferenceNotFound: "Transient",
  BackupNotFound: "Permanent",
  BackupExists: "Permanent",
  /** An object is in an archive tier of the store, such as Glacier. */
  ObjectArchived: "Permanent",
  /** In a rehearsal: the archive cannot rebuild the revision that the status offers. */
  ArchiveBroken: "Permanent",
  /** The archive cannot give the time or revision that was asked for. */
  TargetNotCovered: "Permanent",
  NoHealthyMember: "Transient",
  /** A backup that is not what was stored. */
  Damaged: "Permanent",
  /** No backup, or one of another kind. */
  Foreign: "Permanent",
  /** A backup that is encrypted, and no key that opens it. */
  KeyNotFound: "Permanent",
  /** A volume that holds something already. */
  VolumeOccupied: "Permanent",
  /** A member's volume that a backup is to read, and that holds no data. */
  VolumeEmpty: "Permanent",
  /** One whose data are damaged. */
  VolumeUnreadable: "Permanent",
  /** A disk of the pod that is too small. */
  NoSpace: "Permanent",
  /** In a rehearsal: the members' memory limit is too small for the backup. */
  OutOfMemory: "Permanent",
  /** In a rehearsal: the member does not serve the restored data. */
  MemberFailed: "Permanent",
  /** An external etcd refuses the credentials. */
  LoginRefused: "Permanent",
  /** An external etcd's certificate cannot be verified. */
  CertificateRefused: "Permanent",
  /** The Job has moved no data for a long time. */
  Stalled: "Transient",
  InvalidArguments: "Permanent",
  Unexpected: "Transient",
} as const;

/** Why a Job has failed, as the reason of a condition. */
export type JobErrorCode = keyof typeof JOB_ERRORS;

/** Whether another try may end better although nobody changes anything. */
export function isTransientJobError(code: JobErrorCode): boolean {
  return JOB_ERRORS[code] === "Transient";
}

/** Whether a reason is that of a Job which fails again and again until a person changes something. */
export function needsManualIntervention(reason: string): boolean {
  return Object.hasOwn(JOB_ERRORS, reason) && !isTransientJobError(reason as JobErrorCode);
}

/** Whether a backup that has failed with that reason says that nothing can be had of its volume. */
export function isUnreadableReason(reason: string | undefined): boolean {
  return reason === "VolumeEmpty" || reason === "VolumeUnreadable" || reason === "VolumeUnreachable";
}
