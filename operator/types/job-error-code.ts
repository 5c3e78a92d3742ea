/** What Jobs can fail with, and whether another try may end better although nobody changes anything. */
const JOB_ERRORS = {
  StoreUnreachable: "MayPass",
  StoreRefused: "NeedsPerson",
  StoreInvalid: "NeedsPerson",
  StoreFull: "NeedsPerson",
  StoreFailed: "MayPass",
  /** A Secret or ConfigMap that the store names and that is not there yet. */
  ReferenceNotFound: "MayPass",
  BackupNotFound: "NeedsPerson",
  BackupExists: "NeedsPerson",
  /** An object is in an archive tier of the store, such as Glacier. */
  ObjectArchived: "NeedsPerson",
  /** In a rehearsal: the archive cannot rebuild the revision that the status offers. */
  ArchiveBroken: "NeedsPerson",
  /** The archive cannot give the time or revision that was asked for. */
  TargetNotCovered: "NeedsPerson",
  NoHealthyMember: "MayPass",
  /** A backup that is not what was stored. */
  Damaged: "NeedsPerson",
  /** No backup, or one of another kind. */
  Foreign: "NeedsPerson",
  /** A backup that is encrypted, and no key that opens it. */
  KeyNotFound: "NeedsPerson",
  /** A volume that holds something already. */
  VolumeOccupied: "NeedsPerson",
  /** A member's volume that a backup is to read, and that holds no data. */
  VolumeEmpty: "NeedsPerson",
  /** One whose data are damaged. */
  VolumeUnreadable: "NeedsPerson",
  /** A disk of the pod that is too small. */
  NoSpace: "NeedsPerson",
  /** In a rehearsal: the members' memory limit is too small for the backup. */
  OutOfMemory: "NeedsPerson",
  /** In a rehearsal: the member does not serve the restored data. */
  MemberFailed: "NeedsPerson",
  /** An external etcd refuses the credentials. */
  LoginRefused: "NeedsPerson",
  /** An external etcd's certificate cannot be verified. */
  CertificateRefused: "NeedsPerson",
  /** The Job has moved no data for a long time. */
  Stalled: "MayPass",
  InvalidArguments: "NeedsPerson",
  Unexpected: "MayPass",
} as const;

/** Why a Job has failed, as the reason of a condition. */
export type JobErrorCode = keyof typeof JOB_ERRORS;

/** Whether another try may end better although nobody changes anything. */
export function mayPass(code: JobErrorCode): boolean {
  return JOB_ERRORS[code] === "MayPass";
}

/** Whether a reason is that of a Job which fails again and again until a person changes something. */
export function needsPerson(reason: string): boolean {
  return Object.hasOwn(JOB_ERRORS, reason) && !mayPass(reason as JobErrorCode);
}

/** Whether a backup that has failed with that reason says that nothing can be had of its volume. */
export function saysUnreadable(reason: string | undefined): boolean {
  return reason === "VolumeEmpty" || reason === "VolumeUnreadable" || reason === "VolumeUnreachable";
}
