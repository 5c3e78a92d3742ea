import { isStored } from "../../../types/backup/snapshot-verdict.ts";
import type { Decision } from "../decision.ts";
import type { MemberSnapshot, RestoreRequest } from "./replacement.ts";
import type { Observation } from "../observation.ts";
import { act } from "../make-decision.ts";
import { blockRestart } from "../lifecycle/template-fit.ts";
import { canRollBack, type Seeding } from "../../../types/cluster/seeding-schema.ts";
import { dependsOnPartner } from "../partner/observed-partner.ts";
import { hasQuorum, mayHaveQuorum } from "../quorum.ts";
import { obstaclesBeforeStop, reportObstacles } from "../lifecycle/node-obstacles.ts";
import { memberDamage } from "../member-damage.ts";
import { podAt } from "../member-pod.ts";
import { firstRows } from "./replaced-volumes.ts";
import { survivors } from "../lifecycle/survivors.ts";
import { unconfirmedQuorum } from "../unconfirmed-quorum.ts";
import { unlessBackingOff } from "../refusal-backoff.ts";
import { seedingOperation, seedOrdinal } from "./seed.ts";

/**
 * Begins the restore in place that an EtcdRestore requests. Until it can begin, the cluster serves, and `decision` stands.
 * A running member is backed up first, so a store that cannot take the current data stops nothing.
 */
export function beginRestore(observation: Observation, decision: Decision): Decision {
  const { restoreRequest: request, cluster, recorded } = observation;
  if (!request || cluster.desired === 0 || (request.isFromSurvivor && mayHaveQuorum(observation))) return decision;
  const obstacles = obstaclesToBegin(observation);
  if (obstacles.length > 0) return reportObstacles(decision, "the restore stops no pod", obstacles);
  const refusal = podAt(observation, seedOrdinal(observation))?.replacementRefusal;
  if (refusal !== undefined) return blockRestart(observation, refusal);
  // A damaged member refuses its snapshot, so only its volume is read.
  const running = survivors(observation).filter(({ ordinal }) => !memberDamage(observation, ordinal));
  const { snapshots, discardsData } = request;
  if (discardsData || snapshots.some(({ state }) => isStored(state))) return stopForRestore(observation, request);
  // The EtcdRestore reports a pending backup, and fails with a failed one.
  const isAwaited = ({ ordinal, state }: MemberSnapshot): boolean =>
    state === "Pending" ? running.some((pod) => pod.ordinal === ordinal) : !memberDamage(observation, ordinal);
  if (snapshots.some(isAwaited)) return decision;
  const [best] = running;
  if (!best) return stopForRestore(observation, request);
  const step = { kind: "BackUpSurvivor", ordinal: best.ordinal, purpose: "RestoreRequest" } as const;
  const backingUp = act(step, "RestoringVolume", `backing up ${best.name} before the restore stops any pod`);
  return (
    unlessBackingOff(observation, { ...backingUp, ...(recorded.operation && { operation: recorded.operation }) }) ??
    decision
  );
}

/** Lets a requested restore follow a replacement that can neither roll back nor finish, and whose data has never had an ID. */
export function supersedeReplacement(observation: Observation, phase: Seeding["phase"]): Decision | undefined {
  const { restoreRequest, replacement, recorded, cluster } = observation;
  if (!restoreRequest || !replacement || recorded.clusterId !== undefined || cluster.desired === 0) return undefined;
  const isStuck = phase === "Lost" || (replacement.isAbandoned && !canRollBack(replacement));
  return isStuck ? stopForRestore(observation, restoreRequest) : undefined;
}

function stopForRestore(observation: Observation, { discardsData }: RestoreRequest): Decision {
  const volumes = firstRows(observation, () => ({ verdict: discardsData ? "Released" : "Unknown" }));
  const message = "an EtcdRestore is replacing the cluster's data: stopping the pods first";
  return act({ kind: "BeginReplacement", volumes }, "RestoringVolume", message, seedingOperation(observation));
}

/** An operator that is cut off could stop the pods, but could not give the restored member its permit to start. */
function obstaclesToBegin(observation: Observation): readonly string[] {
  if (dependsOnPartner(observation))
    return ["a standby with other data would be a second primary: restore the primary, or fail over first"];
  const unconfirmed = hasQuorum(observation) ? undefined : unconfirmedQuorum(observation);
  return unconfirmed?.reason === "MembersUnreachable" ? [unconfirmed.message] : obstaclesBeforeStop(observation);
}
