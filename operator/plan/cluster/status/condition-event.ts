import { findCondition, type Condition } from "../../../types/condition.ts";

/** The reasons that persist until a user acts, and that have no Warning event of their own. */
const ACTION_NEEDED_REASONS: ReadonlySet<string> = new Set([
  "TlsNeeded",
  "AuthStale",
  "RolloutBlocked",
  "RestoreBlocked",
  "StandbyBlocked",
  "PartnerUnreachable",
  "PartnerDiverged",
  "PartnerIsPrimary",
  "TwoPrimaries",
  "QuotaAlmostReached",
  "QuotasOvercommitted",
  "HistoryUnbounded",
  "UsersUnidentified",
  "PolicyInvalid",
  "PolicyRejected",
  "SurvivorFound",
  "JobRefused",
  "ClusterRefused",
  "FailedCreate",
  "StoreNotFound",
  "StoreNotShared",
  "StoreRefused",
  "StoreUnreachable",
  "InvalidSchedule",
  "LastBackupFailed",
]);

/** A Kubernetes event that lists the conditions changed by one status update. */
export interface ConditionEvent {
  readonly reason: "ConditionChanged" | "ActionNeeded";
  readonly note: string;
}

/**
 * Builds one event for all conditions whose status or reason changed, or returns undefined if none did. The note lists
 * the changes first, because long notes are truncated.
 */
export function conditionEvent(
  previousConditions: readonly Condition[] = [],
  currentConditions: readonly Condition[] = [],
): ConditionEvent | undefined {
  const changed = currentConditions.filter(({ type, status, reason }) => {
    const earlier = findCondition(previousConditions, type);
    return earlier?.status !== status || earlier.reason !== reason;
  });
  const urgent = changed.find(({ reason }) => ACTION_NEEDED_REASONS.has(reason));
  const main = urgent ?? changed[0];
  if (!main) return undefined;
  const changes = changed.map(({ type, status, reason }) => `${type}=${status} (${reason})`).join(", ");
  return { reason: urgent ? "ActionNeeded" : "ConditionChanged", note: `${changes}: ${main.message}` };
}
