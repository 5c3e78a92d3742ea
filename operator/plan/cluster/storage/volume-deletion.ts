import type { HexId } from "../../../types/hex-id.ts";
import { claimName, podName } from "../../../types/names.ts";
import type { Decision } from "../decision.ts";
import { act, RETRY_MS, wait } from "../make-decision.ts";
import { memberDamage } from "../member-damage.ts";
import { claimAt, podAt, volumeMemberId } from "../member-pod.ts";
import type { Claim, Observation } from "../observation.ts";
import { dependsOnPartner } from "../partner/observed-partner.ts";
import { isOldCopyDispensable } from "../partner/old-copy.ts";
import { hasQuorum, type QuorateObservation } from "../quorum.ts";
import { runningProcesses } from "../running-processes.ts";
import { deleteDiskCommand } from "../volume-problem.ts";
import { oldCopy, ordinalLimit } from "./kept-copies.ts";
import { isDeleting } from "../partner/leave-partner.ts";
import { isEmpty, volumeRole } from "./volume-role.ts";
import { lastCopyDoubt } from "../seeding/member-snapshots.ts";

/** What becomes of a volume that a rule wants to delete. `Wait` means that the doubt may end by itself. */
type Verdict = { readonly kind: "Delete" } | { readonly kind: "Keep" | "Wait"; readonly doubt: string };

const DELETE: Verdict = { kind: "Delete" };

/**
 * Decides every deletion of a member's volume. The last copy of an acknowledged write goes only with a person's consent,
 * and a volume that could not be compared may be such a copy. In doubt, the claim is marked as kept, and the other rules
 * continue without it.
 */
export function unlessLastCopy(observation: Observation, decision: Decision): Decision {
  const { step, reason } = decision;
  const claim = step.kind === "DeleteClaim" ? claimAt(observation, step.ordinal) : undefined;
  const verdict = claim ? judge(observation, claim) : DELETE;
  if (!claim || verdict.kind === "Delete") return decision;
  const { operation } = observation.recorded;
  const message = `keeping ${claimName(observation.cluster.name, claim.ordinal)}, because ${verdict.doubt}`;
  if (verdict.kind === "Keep" && volumeRole(observation, claim) !== "Kept") {
    const keep = { kind: "MarkClaim", ordinal: claim.ordinal, uid: claim.uid, marks: { keptCopy: "true" } } as const;
    return { ...act(keep, reason, message), ...(operation && { operation }) };
  }
  const remedy = `to give up its data, run ${deleteDiskCommand(observation, claim.ordinal)}`;
  return wait(reason, `${message}: ${remedy}`, RETRY_MS.memberProcess, operation);
}

/**
 * Returns the ID of the member on the volume at an ordinal, if the cluster lists it neither as a member nor as removed. The
 * cluster's own volumes are then older than that one.
 */
export function unknownMemberId(observation: Observation, ordinal: number): HexId | undefined {
  const { members, recorded, cluster, pods } = observation;
  const pod = podAt(observation, ordinal);
  // A process waits on its own volume only after its peers have reported its removal.
  if (!members || pod?.process.kind === "Waiting") return undefined;
  const row = recorded.members?.find(({ name }) => name === podName(cluster.name, ordinal));
  const id = (pod && volumeMemberId(pod)) ?? row?.id;
  const removals = runningProcesses(pods).flatMap(({ healthy, site }) =>
    healthy && site?.removed ? [site.removed] : [],
  );
  const known = [...members.map((member) => member.id), ...removals.flat(), recorded.operation?.memberId];
  return removals.length === 0 || known.includes(id) ? undefined : id;
}

function judge(observation: Observation, claim: Claim): Verdict {
  const { cluster, replacement, seedRestore } = observation;
  const role = volumeRole(observation, claim);
  if (isDeleting(observation) && cluster.deletion?.policy === "Delete") return DELETE;
  if (role === "Kept") return { kind: "Keep", doubt: "it may hold the last copy of writes" };
  if (isDeleting(observation) || isEmpty(observation, claim)) return DELETE;
  if (replacement) {
    const doubt = hasQuorum(observation) ? lastCopyDoubt(replacement, claim.ordinal) : "the new data does not serve";
    return doubt === undefined ? DELETE : { kind: "Keep", doubt };
  }
  // A new cluster's volume has only part of a backup.
  if (seedRestore) return DELETE;
  return hasQuorum(observation)
    ? judgeBesideQuorum(observation, claim)
    : { kind: "Wait", doubt: "the cluster has no quorum" };
}

function judgeBesideQuorum(observation: QuorateObservation, claim: Claim): Verdict {
  const { cluster, members } = observation;
  const { ordinal } = claim;
  if (claim === oldCopy(observation))
    return isOldCopyDispensable(observation, claim) ? DELETE : { kind: "Wait", doubt: "it is the second copy" };
  if (ordinal >= ordinalLimit(observation)) return DELETE;
  const hasMember = members.some((member) => member.ordinal === ordinal);
  if (hasMember && (cluster.nodeGoneForMs !== undefined || cluster.replacesDamaged === true)) return DELETE;
  if (dependsOnPartner(observation) && !hasMember) return judgeInStandby(observation, claim);
  const unknown = unknownMemberId(observation, ordinal);
  return unknown === undefined
    ? DELETE
    : { kind: "Keep", doubt: `the cluster has never heard of its member ${unknown}` };
}

/** The primary may have come back from older volumes. A member compares the histories before it accepts its removal. */
function judgeInStandby(observation: QuorateObservation, { ordinal }: Claim): Verdict {
  const pod = podAt(observation, ordinal);
  const { operation } = observation.recorded;
  if (pod?.process.kind === "Waiting" || memberDamage(observation, ordinal)) return DELETE;
  const doubt = "it may have writes that the primary lacks";
  if (pod && pod.process.kind !== "Unreachable")
    return { kind: "Wait", doubt: `${doubt} until ${pod.name} accepts its removal` };
  // This operator has just removed the member, for a renewal or because it could not join.
  return operation?.memberId !== undefined && operation.target === pod?.name ? DELETE : { kind: "Keep", doubt };
}
