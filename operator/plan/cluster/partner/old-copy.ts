import { ordinalsForMembers } from "../../../types/cluster/ordinal-limit.ts";
import { claimName } from "../../../types/names.ts";
import type { Decision } from "../decision.ts";
import { damagedVoters, canSendSnapshot } from "../known-damage.ts";
import { act, RETRY_MS, wait, isPassive } from "../make-decision.ts";
import { claimAt, podAt } from "../member-pod.ts";
import { verificationProof, type CopyProof } from "../membership/copy-proof.ts";
import type { Claim } from "../observation.ts";
import { healthyVoters, type QuorateObservation } from "../quorum.ts";
import { keptCopies, oldCopy } from "../storage/kept-copies.ts";
import { deleteDiskCommand } from "../volume-problem.ts";

/**
 * Keeps one volume of the standby after a failover in place, until a second member has the data and a member has verified
 * it. The promoted directory shares its files with the old one, so that is no second copy.
 */
export function keepOldCopy(observation: QuorateObservation, decision: Decision): Decision {
  const claim = oldCopy(observation);
  if (!claim) return decision;
  const { ordinal, uid } = claim;
  const name = claimName(observation.cluster.name, ordinal);
  // These steps are not part of the operation in progress, which keeps its phase.
  const inFlight = observation.recorded.operation && { operation: observation.recorded.operation };
  if (isOldCopyDispensable(observation, claim))
    return {
      ...act({ kind: "DeleteClaim", ordinal, uid }, "VerifyingData", `deleting the old copy ${name}`),
      ...inFlight,
    };
  const message = `${name} keeps the standby's data until a second member has it, and the new cluster has verified it`;
  const proof = bestProof(observation, claim);
  if (proof?.kind === "Due") return { ...act(proof.step, "VerifyingData", message), ...inFlight };
  if (proof?.kind === "Running" || proof?.kind === "Proven")
    return decision.step.kind === "None" ? wait("VerifyingData", message, RETRY_MS.memberProcess) : decision;
  const canJoin = healthyVoters(observation).some((voter) => canSendSnapshot(observation, voter));
  if (canJoin ? decision.step.kind !== "None" : !isPassive(decision)) return decision;
  const cause = proof?.kind === "Failed" ? proof.error : "it has found damage";
  const remedy = `keep a copy of that volume for a salvage, and then run ${deleteDiskCommand(observation, ordinal)}`;
  return wait("MembershipBlocked", `${message}, but ${cause}: ${remedy}`, RETRY_MS.pod);
}

/** Checks whether the old copy may go. A smaller `spec.replicas` asks for that too. */
export function isOldCopyDispensable(observation: QuorateObservation, claim: Claim): boolean {
  const { desired } = observation.cluster;
  const copies = healthyVoters(observation).filter(
    ({ ordinal }) => claimAt(observation, ordinal)?.terminating === false,
  );
  const kept = keptCopies(observation).map(({ ordinal }) => ordinal);
  return (
    claim.ordinal >= ordinalsForMembers(desired, { kept, old: undefined }) ||
    (copies.length >= Math.min(desired, 2) && bestProof(observation, claim)?.kind === "Proven")
  );
}

/** Returns the verification that has got furthest. There is none while a voter has damaged data. */
function bestProof(observation: QuorateObservation, { uid }: Claim): CopyProof | undefined {
  if (damagedVoters(observation).length > 0) return undefined;
  const proofs = healthyVoters(observation).map((voter) =>
    verificationProof(observation, podAt(observation, voter.ordinal), `${uid}/`, "Clean"),
  );
  return ["Proven", "Running", "Failed", "Due"].flatMap((kind) => proofs.filter((proof) => proof.kind === kind))[0];
}
