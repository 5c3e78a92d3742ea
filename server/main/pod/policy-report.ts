import { nodeClock } from "../../host/node-clock.ts";
import { committedBytes } from "../../policy/committed-bytes.ts";
import type { MemberPolicy, PolicyStatus } from "../policy/member-policy.ts";

/** How long a sum of the quotas is reused. It visits every tenant, and the operator may ask many times per second. */
const SUM_MAX_AGE_MS = 60_000;

/** The policy's part of a pod's identity. Even without fields, it tells the operator that the release has policies. */
export type PolicyReport = Partial<PolicyStatus & { readonly committedBytes: number }>;

/** Returns a function that reports the state of the member's policy file, and the sum of its byte quotas. */
export function policyReporter(policy: MemberPolicy | undefined): () => PolicyReport {
  if (!policy) return () => ({});
  let sum: { readonly accounts: object; readonly atMs: number; readonly bytes: number } | undefined;
  return () => {
    const { accounts } = policy.active;
    const atMs = nodeClock.monotonicMs();
    if (sum?.accounts !== accounts || atMs - sum.atMs >= SUM_MAX_AGE_MS)
      sum = { accounts, atMs, bytes: committedBytes(accounts) };
    return { ...policy.status, committedBytes: sum.bytes };
  };
}
