import { memberDamage } from "../member-damage.ts";
import { faultsOf, podAt } from "../member-pod.ts";
import type { Member, Observation } from "../observation.ts";
import type { VerifyData } from "../step.ts";

/** How long after its request a clean pass counts as proof. It is far longer than a pass over 100 GB takes. */
const PROOF_LIFETIME_MS = 24 * 3_600_000;
/** How long after its request a pass that has failed is requested again. */
const RETRY_FAILED_MS = 600_000;

/** How far a member has got in proving that it can read all its data. */
export type CopyProof =
  | { readonly kind: "Unsupported" | "Running" | "Clean" }
  | { readonly kind: "Due"; readonly step: VerifyData }
  | { readonly kind: "Failed"; readonly error: string };

/**
 * Evaluates the last verification of `other`. Only a pass that was requested for this damage counts, so it began after
 * the finding. The request's ID names the damage and the time of the request, and the member reports that ID with the
 * result. A new operator therefore continues where the last one stopped, and a restarted member is asked again.
 */
export function copyProof(observation: Observation, damaged: Member, other: Member): CopyProof {
  const pod = podAt(observation, other.ordinal);
  const { damage, verification } = faultsOf(pod);
  if (!pod || !damage) return { kind: "Unsupported" };
  const prefix = `${damaged.id}/${memberDamage(observation, damaged.ordinal)?.since ?? ""}/`;
  const request = `${prefix}${String(observation.nowMs)}`;
  const due = { kind: "Due", step: { kind: "VerifyData", pod: pod.name, podUid: pod.uid, request } } as const;
  if (!verification?.request.startsWith(prefix)) return due;
  const ageMs = observation.nowMs - Number(verification.request.slice(prefix.length));
  switch (verification.state) {
    case "Running":
      return { kind: "Running" };
    case "Clean":
      return ageMs < PROOF_LIFETIME_MS ? { kind: "Clean" } : due;
    case "Damaged":
    case "Failed":
      return ageMs < RETRY_FAILED_MS ? { kind: "Failed", error: verification.error ?? "it has found damage" } : due;
  }
}
