import { containsLog } from "../../../types/backup/snapshot-position.ts";
import type { Decision } from "../decision.ts";
import type { MemberSnapshot, Replacement } from "./replacement.ts";
import type { Observation } from "../observation.ts";
import { RETRY_MS, act, wait } from "../make-decision.ts";
import { backUpVolume, progressReason, takeFormerClaim } from "./preserve-volumes.ts";
import { bootstrapOperation } from "./bootstrap-operation.ts";
import { claimName } from "../../../types/names.ts";
import { claimsWithRole, volumeRole } from "../storage/volume-role.ts";
import { hasQuorum } from "../quorum.ts";
import { newestFirst } from "./member-snapshots.ts";
import { podAt } from "../member-pod.ts";
import { unlessBackingOff } from "../refusal-backoff.ts";

/**
 * Backs up and deletes the former volumes while the seed serves, and then ends the replacement. `unlessLastCopy` keeps each
 * volume that has no snapshot, and all of them if the seed has lost its own.
 */
export function retireVolumes(observation: Observation, replacement: Replacement): Decision {
  const { cluster } = observation;
  const [reason, operation] = [progressReason(replacement), bootstrapOperation(observation)];
  const taking = takeFormerClaim(observation);
  if (taking) return taking;
  const [claim] = claimsWithRole(observation, "Former");
  if (claim) {
    const { ordinal, uid } = claim;
    const message = `deleting ${claimName(cluster.name, ordinal)}, whose data is replaced`;
    const backingUp = unlessBackingOff(observation, backUpVolume(observation, replacement, claim));
    return backingUp ?? act({ kind: "DeleteClaim", ordinal, uid }, reason, message, operation);
  }
  const snapshots = newestFirst(replacement.snapshots);
  const [newest] = snapshots;
  const replaced = newest && { replaced: { backup: newest.name, revision: newest.revision } };
  const result = hasQuorum(observation) ? "the new data serves" : "the promoted member has lost its volume";
  return (
    awaitDeletions(observation, replacement) ??
    (replacement.cause === "Restore" ? dropContainedSnapshot(observation, snapshots) : undefined) ??
    act({ kind: "EndReplacement", ...replaced }, reason, result, operation)
  );
}

/** Waits until no new pod could mount a former volume. A pod keeps its claim until the ordinary repair restarts it. */
function awaitDeletions(observation: Observation, replacement: Replacement): Decision | undefined {
  const names = observation.claims
    .filter((claim) => volumeRole(observation, claim) === "Former" && !podAt(observation, claim.ordinal))
    .map(({ ordinal }) => claimName(observation.cluster.name, ordinal));
  if (names.length === 0 || replacement.promotion) return undefined;
  const message = `the cluster is serving the restored data; waiting for the deletion of the old PVCs: ${names.join(", ")}`;
  return wait(progressReason(replacement), message, RETRY_MS.pod, bootstrapOperation(observation));
}

/** Deletes a snapshot whose data a newer one has. */
function dropContainedSnapshot(observation: Observation, snapshots: readonly MemberSnapshot[]): Decision | undefined {
  const contained = snapshots.findLast((older, index) =>
    snapshots.slice(0, index).some((newer) => contains(newer, older)),
  );
  if (!contained) return undefined;
  const message = `deleting EtcdBackup ${contained.name}, because a newer snapshot has its data`;
  const step = { kind: "DeleteBackup", name: contained.name } as const;
  return unlessBackingOff(observation, act(step, "RestoringVolume", message, bootstrapOperation(observation)));
}

/** A member's later snapshot has the committed entries of its earlier one, whatever their terms. */
function contains(newer: MemberSnapshot, older: MemberSnapshot): boolean {
  return containsLog(newer, older) || (newer.clusterId === older.clusterId && newer.ordinal === older.ordinal);
}
