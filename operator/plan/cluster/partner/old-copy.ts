import { claimName } from "../../../types/names.ts";
import type { Decision } from "../decision.ts";
import { damagedVoters } from "../known-damage.ts";
import { act, RETRY_MS, wait } from "../make-decision.ts";
import { podAt } from "../member-pod.ts";
import { verificationProof } from "../membership/copy-proof.ts";
import type { Claim, Observation } from "../observation.ts";
import { healthyVoters, type QuorateObservation } from "../quorum.ts";

/** Finds the claim that a failover in place has kept, unless it is being deleted. */
export function oldCopy({ claims, recorded }: Observation): Claim | undefined {
  return claims.find(({ uid, terminating }) => uid === recorded.oldCopyUid && !terminating);
}

/**
 * Keeps one volume of the standby after a failover in place, until a member of the new cluster has verified its data. The
 * promoted directory shares its files with the old one, so that is no second copy. Other members join in the meantime.
 */
export function keepOldCopy(observation: QuorateObservation, decision: Decision): Decision {
  const claim = oldCopy(observation);
  // A smaller spec.replicas asks for the claim's deletion.
  if (!claim || claim.ordinal >= observation.cluster.desired) return decision;
  const { ordinal, uid } = claim;
  const name = claimName(observation.cluster.name, ordinal);
  const proofs = healthyVoters(observation).map((voter) =>
    verificationProof(observation, podAt(observation, voter.ordinal), `${uid}/`, "Clean"),
  );
  const isDamaged = damagedVoters(observation).length > 0;
  const proof = ["Proven", "Running", "Failed", "Due"].flatMap((kind) =>
    proofs.filter((other) => other.kind === kind),
  )[0];
  const message = `${name} keeps the standby's data until the new cluster has verified its own`;
  // These steps are not part of the operation in progress, which keeps its phase.
  const inFlight = observation.recorded.operation && { operation: observation.recorded.operation };
  if (!isDamaged && proof?.kind === "Proven")
    return {
      ...act({ kind: "DeleteClaim", ordinal, uid }, "VerifyingData", `deleting the old copy ${name}`),
      ...inFlight,
    };
  if (!isDamaged && proof?.kind === "Due") return { ...act(proof.step, "VerifyingData", message), ...inFlight };
  const { step, reason } = decision;
  if (reason !== "ForeignVolume" && !(step.kind === "DeleteClaim" && step.uid === uid)) return decision;
  if (!isDamaged && proof?.kind === "Running") return wait("VerifyingData", message, RETRY_MS.memberProcess);
  const cause = proof?.kind === "Failed" ? proof.error : "it has damaged data";
  const remedy = `keep a copy of that volume for a salvage, and then run "kubectl delete pvc ${name} --wait=false"`;
  return wait("MembershipBlocked", `${message}, but ${cause}: ${remedy}`, RETRY_MS.pod);
}
