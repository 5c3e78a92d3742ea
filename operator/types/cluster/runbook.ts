import type { ClusterReason } from "./condition-reason.ts";

/** The page in `docs/runbooks` for each reason that may need manual intervention. */
export const RUNBOOKS: Readonly<Partial<Record<ClusterReason, string>>> = {
  AdoptionBlocked: "adoption-blocked.md",
  AuthStale: "auth-stale.md",
  BackupFailed: "backup-failed.md",
  BootstrapInterrupted: "bootstrap-interrupted.md",
  ClusterIDMismatch: "cluster-id-mismatch.md",
  CopyKept: "copy-kept.md",
  DataDamaged: "data-damaged.md",
  ExpansionStalled: "expansion-stalled.md",
  Fenced: "fenced.md",
  FinalBackupFailed: "final-backup-failed.md",
  ForeignMember: "foreign-member.md",
  ForeignObject: "foreign-object.md",
  ForeignVolume: "foreign-volume.md",
  LearnerStuck: "learner-stuck.md",
  LoginRequired: "login-required.md",
  MemberImpaired: "member-impaired.md",
  MemberUnhealthy: "member-unhealthy.md",
  MembershipBlocked: "membership-blocked.md",
  MembersUnreachable: "members-unreachable.md",
  NodeGone: "node-gone.md",
  NodeUnreachable: "node-unreachable.md",
  NoLeader: "no-leader.md",
  NoSpace: "no-space.md",
  NoSurvivor: "no-survivor.md",
  ObjectRefused: "object-refused.md",
  PartnerDiverged: "partner-diverged.md",
  PartnerIsPrimary: "partner-is-primary.md",
  PartnerUnreachable: "partner-unreachable.md",
  PolicyInvalid: "policy-invalid.md",
  PolicyRejected: "policy-rejected.md",
  QuorumLost: "quorum-lost.md",
  RecoveryBlocked: "recovery-blocked.md",
  RemovedMember: "removed-member.md",
  RenewalBlocked: "renewal-blocked.md",
  RestoreBlocked: "restore-blocked.md",
  RestoreFailed: "restore-failed.md",
  RolloutBlocked: "rollout-blocked.md",
  RolloutStalled: "rollout-stalled.md",
  StandbyBlocked: "standby-blocked.md",
  StoreRefused: "store-refused.md",
  StoreUnreachable: "store-unreachable.md",
  SwitchoverBlocked: "switchover-blocked.md",
  TakeOverBlocked: "takeover-blocked.md",
  TlsNeeded: "tls-needed.md",
  TwoPrimaries: "two-primaries.md",
};

/** Returns the text that ends the message of a condition with this reason. It is empty if there is no runbook. */
export function runbookSuffix(reason: ClusterReason): string {
  const page = RUNBOOKS[reason];
  return page === undefined ? "" : `; see docs/runbooks/${page}`;
}
