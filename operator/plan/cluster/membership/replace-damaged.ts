import type { Decision } from "../decision.ts";
import { damagedVoters } from "../known-damage.ts";
import { act, operationFor, RETRY_MS, wait } from "../make-decision.ts";
import { memberDamage } from "../member-damage.ts";
import { claimAt, faultsOf, isHealthy, memberName, podAt, volumeMemberId } from "../member-pod.ts";
import type { Member, Observation, Pod } from "../observation.ts";
import type { Operation } from "../operation.ts";
import { voters, type QuorateObservation } from "../quorum.ts";
import { copyProof } from "./copy-proof.ts";
import { moveLeader } from "./move-leader.ts";
import { ordinalLimit } from "../storage/kept-copies.ts";

/** With fewer voters, the others have no quorum while the damaged member is replaced. */
const MIN_VOTERS = 3;

/**
 * Applies `spec.autoReplace.damagedData`. Once every intact voter has verified all its data, and the damage is
 * confirmed, it deletes a damaged member's claim and then its pod. `repair` then replaces the member as after any lost
 * disk. Several damaged members are replaced one at a time, each with proofs of its own.
 *
 * A replacement that cannot begin holds up no other rule, because a rollout or a scale-up may remove its obstacle.
 */
export function replaceDamaged(observation: QuorateObservation): Decision | undefined {
  if (observation.cluster.replacesDamaged !== true) return undefined;
  const voter = nextToReplace(observation);
  const pod = voter && podAt(observation, voter.ordinal);
  if (!voter || !pod || replacementObstacle(observation, voter) !== undefined) return undefined;
  const { type, phase, target, startedMs } = operationFor(observation, "Replace", pod.name);
  const replacing = { type, phase, target, startedMs, attempt: 1 };
  return (
    awaitProofs(observation, voter, undamagedVoters(observation), replacing) ??
    awaitProofs(observation, voter, needsConfirmation(observation, voter) ? [voter] : [], replacing) ??
    moveLeader(observation, voter.id, "ReplacingMember", replacing) ??
    discardVolume(observation, pod, replacing)
  );
}

/**
 * Chooses the damaged voter to replace first: one that is down, because the quorum needs those that run. Among equals,
 * it is the one whose replacement has begun.
 */
export function nextToReplace(observation: Observation): Member | undefined {
  const rank = (voter: Member): number =>
    (refusesToStart(observation, voter) ? 0 : 2) + (claimAt(observation, voter.ordinal)?.terminating === true ? 0 : 1);
  return damagedVoters(observation).toSorted((a, b) => rank(a) - rank(b) || (a.ordinal ?? 0) - (b.ordinal ?? 0))[0];
}

/** Explains why the operator does not replace a damaged voter now, although the spec allows it. */
export function replacementObstacle(observation: QuorateObservation, voter: Member): string | undefined {
  if (voters(observation).length < MIN_VOTERS) return "the cluster has fewer than three voters";
  const [pod, claim] = [podAt(observation, voter.ordinal), claimAt(observation, voter.ordinal)];
  if (!pod || !claim?.isOwned) return "its pod or its PVC is missing, or belongs to another cluster";
  if (pod.ordinal >= ordinalLimit(observation)) return "spec.replicas no longer includes it";
  // The recorded damage is no proof: an administrator may have repaired the files, or the volume may be a new one.
  const isReported = (faultsOf(pod).damage ?? []).length > 0 && volumeMemberId(pod) === voter.id;
  if (!isReported && !claim.terminating) return "its pod does not report the damage at present";
  if (pod.process.kind === "Starting" && needsConfirmation(observation, voter)) return "it is starting";
  const own = needsConfirmation(observation, voter) ? copyProof(observation, voter, voter) : undefined;
  if (own?.kind === "Failed") return `${pod.name} did not confirm its damage (${own.error})`;
  if (undamagedVoters(observation).length === 0) return "no other voter has intact data";
  const [obstacle] = otherVoters(observation, voter).flatMap((other) => copyObstacle(observation, voter, other) ?? []);
  return obstacle ?? (claim.terminating ? undefined : (claim.replacementRefusal ?? pod.replacementRefusal));
}

/** Explains why another voter cannot keep its vote and its volume, or cannot prove that its copy is intact. */
function copyObstacle(observation: Observation, damaged: Member, other: Member): string | undefined {
  const name = memberName(observation, other);
  const isDamaged = memberDamage(observation, other.ordinal) !== undefined;
  if (isDamaged && isHealthy(observation, other)) return undefined;
  if (claimAt(observation, other.ordinal)?.terminating === true) return `the PVC of ${name} is being deleted`;
  // Replacing a member that is down costs no vote, so two such members need not wait for each other.
  if (isDamaged && refusesToStart(observation, other) && !isHealthy(observation, damaged)) return undefined;
  if (!isHealthy(observation, other)) return `${name} is unhealthy`;
  const proof = copyProof(observation, damaged, other);
  return proof.kind === "Failed" ? `${name} failed to verify its data (${proof.error})` : undefined;
}

/**
 * Checks whether a pass has to confirm the member's damage. A member that refuses to start cannot make one, and
 * withdraws its finding when the file changes. Once the claim is being deleted, the volume is lost in any case.
 */
function needsConfirmation(observation: Observation, voter: Member): boolean {
  return !refusesToStart(observation, voter) && claimAt(observation, voter.ordinal)?.terminating !== true;
}

function awaitProofs(
  observation: Observation,
  damaged: Member,
  members: readonly Member[],
  replacing: Operation,
): Decision | undefined {
  const purpose = `before ${replacing.target} is replaced for its damaged data`;
  const pending: string[] = [];
  for (const other of members) {
    const proof = copyProof(observation, damaged, other);
    const name = memberName(observation, other);
    if (proof.kind === "Due")
      return act(proof.step, "VerifyingData", `verifying the data of ${name}, ${purpose}`, replacing);
    if (proof.kind !== "Proven") pending.push(name);
  }
  if (pending.length === 0) return undefined;
  return wait(
    "VerifyingData",
    `verifying the data of ${pending.join(", ")}, ${purpose}`,
    RETRY_MS.memberProcess,
    replacing,
  );
}

/** Deletes the claim and then the pod. The data stays until the pod has stopped, so both steps need the proof. */
function discardVolume(observation: Observation, pod: Pod, replacing: Operation): Decision {
  const { ordinal, name, uid } = pod;
  const claim = claimAt(observation, ordinal);
  const message = `replacing the volume of ${name}, because its data is damaged and the intact members have verified theirs`;
  if (claim && !claim.terminating)
    return act({ kind: "DeleteClaim", ordinal, uid: claim.uid }, "ReplacingMember", message, replacing);
  return pod.terminating
    ? wait("ReplacingMember", message, RETRY_MS.pod, replacing)
    : act({ kind: "DeletePod", name, uid }, "ReplacingMember", message, replacing);
}

function otherVoters(observation: Observation, { id }: Member): readonly Member[] {
  return voters(observation).filter((voter) => voter.id !== id);
}

/** Returns the voters without known damage, which have to prove that their data is intact. */
function undamagedVoters(observation: Observation): readonly Member[] {
  return voters(observation).filter(({ ordinal }) => !memberDamage(observation, ordinal));
}

function refusesToStart(observation: Observation, { ordinal }: Member): boolean {
  return faultsOf(podAt(observation, ordinal)).refusesToStart === true;
}
