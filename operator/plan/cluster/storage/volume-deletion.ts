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
import { keptCopies, oldCopy, ordinalLimit } from "./kept-copies.ts";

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
  if (verdict.kind === "Keep" && !claim.isKept)
    return { ...act(keepStep(claim), reason, message), ...(operation && { operation }) };
  const remedy = `to give up its data, run ${deleteDiskCommand(observation, claim.ordinal)}`;
  return wait(reason, `${message}: ${remedy}`, RETRY_MS.memberProcess, operation);
}

/** Returns the step that marks a claim as kept. */
export function keepStep({ ordinal, uid }: Claim): Parameters<typeof act>[0] {
  return { kind: "MarkClaim", ordinal, uid, marks: { keptCopy: "true" } };
}

/** A restore writes to the volume of ordinal 0, so it must not begin while that is a kept copy. */
export function keptSeedVolume(observation: Observation): readonly string[] {
  if (!keptCopies(observation).some(({ ordinal }) => ordinal === 0)) return [];
  const cause = `the new data would replace ${claimName(observation.cluster.name, 0)}, which may hold the last copy of writes`;
  return [`${cause}: to release it, run ${deleteDiskCommand(observation, 0)}`];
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
  const { cluster, inPlaceRestore, seedRestore } = observation;
  if (cluster.deletion?.policy === "Delete") return DELETE;
  if (claim.isKept && !observation.members?.some(({ ordinal }) => ordinal === claim.ordinal))
    return { kind: "Keep", doubt: "it may hold the last copy of writes" };
  if (cluster.deletion || isEmpty(observation, claim)) return DELETE;
  const { promotion } = inPlaceRestore?.inProgress ?? {};
  if (promotion && !promotion.compared.includes(claim.ordinal))
    return { kind: "Keep", doubt: "the failover could not compare it" };
  // A restore and a recovery through a store replace every volume. A new cluster's volume has only part of a backup.
  if (!promotion && (inPlaceRestore?.inProgress || seedRestore)) return DELETE;
  if (!hasQuorum(observation)) return { kind: "Wait", doubt: "the cluster has no quorum" };
  return promotion ? DELETE : judgeBesideQuorum(observation, claim);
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

/**
 * Checks whether a claim is known to hold no data. A volume that has lost only its log still has a database. A kept claim
 * once had data, so it is pending only if it was created again for that volume.
 */
export function isEmpty(observation: Observation, { ordinal, unbound, isKept }: Claim): boolean {
  const process = podAt(observation, ordinal)?.process;
  if (process?.kind === "Waiting" && process.volume === "Empty") return true;
  return unbound?.phase === "Pending" && !unbound.hasSource && !isKept;
}
