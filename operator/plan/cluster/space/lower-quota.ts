import type { Decision } from "../decision.ts";
import { act, RETRY_MS, wait } from "../make-decision.ts";
import { memberDamage } from "../member-damage.ts";
import type { Observation } from "../observation.ts";
import type { Operation } from "../operation.ts";
import { LOW_SPACE_SHARE, percentText, sizedVoters, sizeText, type SizedVoter } from "./member-space.ts";

const REASONS = {
  Renew: { working: "RenewingVolume", blocked: "RenewalBlocked", field: "spec.storage.size" },
  Rollout: { working: "RolloutInProgress", blocked: "RolloutBlocked", field: "spec.server.quotaBackendBytes" },
} as const;

/**
 * The kind of change that lowers the quota: a move to new, smaller volumes (Renew), or a new pod template (Rollout).
 */
type Change = keyof typeof REASONS;

/**
 * Returns the reason why the data does not fit a lower quota, or undefined if it fits. A single member that exceeds its
 * quota blocks all writes to the cluster.
 */
export function dataTooLarge(observation: Observation, change: Change, quotaBytes = Infinity): string | undefined {
  const sizes = overQuota(observation, "dbSizeInUse", quotaBytes).map(({ dbSizeInUse }) => dbSizeInUse);
  if (sizes.length === 0) return undefined;
  const share = `${percentText(Math.max(...sizes) / quotaBytes)} of the new quota of ${sizeText(quotaBytes)}`;
  return `the data would use ${share}, and must be below 80%: increase ${REASONS[change].field}, or delete keys and compact`;
}

/** Defragments, one at a time, the members whose data fits a lower quota but whose database size does not. */
export function defragmentToFit(
  observation: Observation,
  inFlight: Operation & { readonly type: Change },
  quotaBytes = Infinity,
): Decision | undefined {
  // A damaged member is not defragmented. A renewal replaces it first, so it need not fit.
  const [next] = overQuota(observation, "dbSize", quotaBytes).filter(
    ({ pod }) => inFlight.type !== "Renew" || !memberDamage(observation, pod.ordinal),
  );
  if (!next) return undefined;
  const { name, ordinal } = next.pod;
  const { working, blocked } = REASONS[inFlight.type];
  if (memberDamage(observation, ordinal)) {
    const message = `the database of ${name} is too large for the new quota, and is damaged: replace that member first`;
    return wait(blocked, message, RETRY_MS.pod, inFlight);
  }
  if (next.space?.hasDefragmentationFailed !== false) {
    const message = `the database of ${name} is too large for the new quota: check its log, and run etcdctl defrag on it`;
    return wait(blocked, message, RETRY_MS.pod, inFlight);
  }
  const message = `defragmenting the members, so that they fit the new quota of ${sizeText(quotaBytes)}`;
  return sizedVoters(observation).some(({ space }) => space?.isDefragmenting === true)
    ? wait(working, message, RETRY_MS.memberProcess, inFlight)
    : act({ kind: "Defragment", pod: name, ordinal }, working, message, inFlight);
}

function overQuota(
  observation: Observation,
  size: "dbSize" | "dbSizeInUse",
  quotaBytes: number,
): readonly SizedVoter[] {
  return sizedVoters(observation).filter(
    (member) => member.dbSizeQuota > quotaBytes && member[size] >= LOW_SPACE_SHARE * quotaBytes,
  );
}
