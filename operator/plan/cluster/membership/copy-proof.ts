import { memberDamage } from "../member-damage.ts";
import { faultsOf, podAt } from "../member-pod.ts";
import type { Member, Observation, Pod } from "../observation.ts";
import type { VerifyData } from "../step.ts";

/** How long after its request a pass counts as proof. It is far longer than a pass over 100 GB takes. */
const PROOF_LIFETIME_MS = 24 * 3_600_000;
/** How long after its request a pass that has failed is requested again. */
const RETRY_FAILED_MS = 600_000;

/** How far a member has got in proving that it can read all its data, or that its damage is still there. */
export type CopyProof =
  | { readonly kind: "Running" | "Proven" }
  | { readonly kind: "Due"; readonly step: VerifyData }
  | { readonly kind: "Failed"; readonly error: string };

/**
 * Evaluates the last verification of `other`, which has to be clean. If `other` is the damaged member itself, it has to
 * find damage instead, because a member keeps reporting a finding that a repair by hand has removed.
 *
 * Only a pass that was requested for this damage counts, so it began after the finding. The request's ID names the
 * damage and the time of the request, and the member reports that ID with the result. A new operator therefore
 * continues where the last one stopped, and a restarted member is asked again.
 */
export function copyProof(observation: Observation, damaged: Member, other: Member): CopyProof {
  const prefix = `${damaged.id}/${memberDamage(observation, damaged.ordinal)?.since ?? ""}/`;
  const expected = other.id === damaged.id ? "Damaged" : "Clean";
  return verificationProof(observation, podAt(observation, other.ordinal), prefix, expected);
}

/** Evaluates a pod's last verification. It counts only if its request's ID is `prefix` and the time of that request. */
export function verificationProof(
  observation: Observation,
  pod: Pod | undefined,
  prefix: string,
  expected: "Clean" | "Damaged",
): CopyProof {
  if (!pod) return { kind: "Failed", error: "its pod is missing" };
  const { verification } = faultsOf(pod);
  const request = `${prefix}${String(observation.nowMs)}`;
  const due = { kind: "Due", step: { kind: "VerifyData", pod: pod.name, podUid: pod.uid, request } } as const;
  if (!verification?.request.startsWith(prefix)) return due;
  const ageMs = observation.nowMs - Number(verification.request.slice(prefix.length));
  const { state, error = state === "Clean" ? "it has found no damage" : "it has found damage" } = verification;
  if (state === "Running") return { kind: "Running" };
  if (state === expected) return ageMs < PROOF_LIFETIME_MS ? { kind: "Proven" } : due;
  return ageMs < RETRY_FAILED_MS ? { kind: "Failed", error } : due;
}
