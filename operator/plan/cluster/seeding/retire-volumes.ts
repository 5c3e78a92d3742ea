import { containsLog } from "../../../types/backup/snapshot-position.ts";
import type { Decision } from "../decision.ts";
import type { MemberSnapshot, Replacement } from "./replacement.ts";
import type { Observation } from "../observation.ts";
import { RETRY_MS, act, isPassive, wait } from "../make-decision.ts";
import { backUpVolume, progressReason, takeFormerClaim } from "./preserve-volumes.ts";
import { claimName } from "../../../types/names.ts";
import { changeMembership } from "../membership/change-membership.ts";
import { keptCopies } from "../storage/kept-copies.ts";
import { claimsWithRole, firstFormerOrdinal, volumeRole } from "../storage/volume-role.ts";
import { hasQuorum } from "../quorum.ts";
import { newestFirst } from "./replaced-volumes.ts";
import { podAt } from "../member-pod.ts";
import { unlessBackingOff } from "../refusal-backoff.ts";
import { seedingOperation } from "./seed.ts";

/**
 * Backs up and deletes the former volumes while the seed serves, and then ends the replacement. `unlessLastCopy` keeps each
 * volume that has no snapshot. While the operator waits, members join at the ordinals that are already free.
 */
export function retireVolumes(observation: Observation, replacement: Replacement): Decision {
  const [claim] = claimsWithRole(observation, "Former");
  const retiring =
    takeFormerClaim(observation) ??
    unlessBackingOff(observation, claim && backUpVolume(observation, replacement, claim)) ??
    finish(observation, replacement, "the new data serves");
  const joining = isPassive(retiring) ? addMembers(observation) : undefined;
  if (joining && !isPassive(joining)) return joining;
  // The operation of a join records which pod has the learner's permit.
  const { operation } = joining ?? observation.recorded;
  return {
    ...retiring,
    ...(joining && { step: joining.step }),
    ...(operation && operation.type !== "Bootstrap" && { operation }),
  };
}

/**
 * Ends a replacement whose new data has stopped serving, so that the rules for an outage apply. `unlessLastCopy` keeps the
 * former volumes. A cluster without an ID has no such rules, and waits for another restore.
 */
export function endAfterLoss(observation: Observation, replacement: Replacement): Decision {
  const { cause, isAbandoned } = replacement;
  const loss = "the new data has stopped serving";
  // The EtcdRestore reads its failure from the record.
  if (observation.recorded.clusterId !== undefined && (cause !== "Restore" || isAbandoned))
    return takeFormerClaim(observation) ?? finish(observation, replacement, loss);
  const source = replacement.snapshots.find(({ isSource }) => isSource)?.name;
  const advice = `restore ${source === undefined ? "a backup" : `EtcdBackup ${source}`} in place`;
  return wait("RestoreFailed", `${loss}: ${advice}`, RETRY_MS.pod, seedingOperation(observation));
}

function finish(observation: Observation, replacement: Replacement, result: string): Decision {
  const [reason, operation] = [progressReason(replacement), seedingOperation(observation)];
  const [claim] = claimsWithRole(observation, "Former");
  if (claim) {
    const message = `deleting ${claimName(observation.cluster.name, claim.ordinal)}, whose data is replaced`;
    return act({ kind: "DeleteClaim", ordinal: claim.ordinal, uid: claim.uid }, reason, message, operation);
  }
  const snapshots = newestFirst(replacement.snapshots);
  const [newest] = snapshots;
  const replaced = newest && { replaced: { backup: newest.name, revision: newest.revision } };
  return (
    awaitDeletions(observation, replacement) ??
    (replacement.cause === "Restore" ? dropContainedSnapshot(observation, snapshots) : undefined) ??
    act({ kind: "EndReplacement", ...replaced }, reason, result, operation)
  );
}

/** Applies the membership rules as if `spec.replicas` ended below the first former volume. */
function addMembers(observation: Observation): Decision | undefined {
  const limit = firstFormerOrdinal(observation);
  const room = limit - keptCopies(observation).filter(({ ordinal }) => ordinal < limit).length;
  const cluster = { ...observation.cluster, desired: Math.min(observation.cluster.desired, room) };
  if (!hasQuorum(observation) || cluster.desired < 2) return undefined;
  return changeMembership({ ...observation, cluster }, { shrink: "Skip", leave: "Skip" });
}

/** Waits until no new pod could mount a former volume. A pod keeps its claim until the ordinary repair restarts it. */
function awaitDeletions(observation: Observation, replacement: Replacement): Decision | undefined {
  const names = observation.claims
    .filter((claim) => volumeRole(observation, claim) === "Former" && !podAt(observation, claim.ordinal))
    .map(({ ordinal }) => claimName(observation.cluster.name, ordinal));
  if (names.length === 0 || replacement.source === "Volume" || !hasQuorum(observation)) return undefined;
  const message = `the cluster is serving the restored data; waiting for the deletion of the old PVCs: ${names.join(", ")}`;
  return wait(progressReason(replacement), message, RETRY_MS.pod, seedingOperation(observation));
}

/** Deletes a snapshot whose data a newer one has. */
function dropContainedSnapshot(observation: Observation, snapshots: readonly MemberSnapshot[]): Decision | undefined {
  const contained = snapshots.findLast((older, index) =>
    snapshots.slice(0, index).some((newer) => contains(newer, older)),
  );
  if (!contained) return undefined;
  const message = `deleting EtcdBackup ${contained.name}, because a newer snapshot has its data`;
  const step = { kind: "DeleteBackup", name: contained.name } as const;
  return unlessBackingOff(observation, act(step, "RestoringVolume", message, seedingOperation(observation)));
}

/** A member's later snapshot has the committed entries of its earlier one, whatever their terms. */
function contains(newer: MemberSnapshot, older: MemberSnapshot): boolean {
  return containsLog(newer, older) || (newer.clusterId === older.clusterId && newer.ordinal === older.ordinal);
}
