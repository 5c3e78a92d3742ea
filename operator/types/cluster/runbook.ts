import type { ClusterReason } from "./condition-reason.ts";

/** The pages in `docs/runbooks`. Each has a section for each of its reasons, with the reason as its heading. */
const PAGES: Readonly<Record<string, readonly ClusterReason[]>> = {
  "access.md": ["LoginRequired", "TlsNeeded", "AuthStale", "PolicyInvalid", "PolicyRejected"],
  "backups.md": ["BackupFailed", "StoreUnreachable", "StoreRefused", "FinalBackupFailed"],
  "bootstrap.md": [
    "ForeignObject",
    "ForeignVolume",
    "AdoptionBlocked",
    "BootstrapInterrupted",
    "ClusterIDMismatch",
    "TakeOverBlocked",
  ],
  "changes.md": [
    "RolloutBlocked",
    "RolloutStalled",
    "RenewalBlocked",
    "MembershipBlocked",
    "LearnerStuck",
    "ForeignMember",
    "ObjectRefused",
  ],
  "data-damaged.md": ["DataDamaged"],
  "members.md": [
    "MemberUnhealthy",
    "MemberImpaired",
    "NodeUnreachable",
    "NodeGone",
    "MembersUnreachable",
    "RemovedMember",
  ],
  "no-space.md": ["NoSpace", "ExpansionStalled"],
  "quorum-lost.md": ["QuorumLost", "NoLeader", "NoSurvivor", "RecoveryBlocked"],
  "restores.md": ["RestoreBlocked", "RestoreFailed", "CopyKept"],
  "two-sites.md": [
    "PartnerUnreachable",
    "TwoPrimaries",
    "PartnerDiverged",
    "PartnerIsPrimary",
    "Fenced",
    "StandbyBlocked",
    "SwitchoverBlocked",
    "UsersMissing",
  ],
};

/** The section in `docs/runbooks` for each reason that may need manual intervention, such as `members.md#nodegone`. */
export const RUNBOOKS: Readonly<Partial<Record<ClusterReason, string>>> = Object.fromEntries(
  Object.entries(PAGES).flatMap(([page, reasons]) =>
    reasons.map((reason) => [reason, `${page}#${reason.toLowerCase()}`] as const),
  ),
);

/** Returns the text that ends the message of a condition with this reason. It is empty if there is no runbook. */
export function runbookSuffix(reason: ClusterReason): string {
  const section = RUNBOOKS[reason];
  return section === undefined ? "" : `; see docs/runbooks/${section}`;
}
