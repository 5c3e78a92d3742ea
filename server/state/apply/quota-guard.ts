import type { Fetching } from "../mvcc/fetching.ts";
import type { Mvcc } from "../mvcc/mvcc.ts";
import { isEvaluated, type ApplyResult, type Evaluation, type Guard } from "./applier.ts";
import type { ApplyEvent } from "./outcome.ts";
import { quotaCost, type Quota } from "./quota.ts";

/**
 * Emits a quota-exceeded event for a write that does not fit in the quota. The write is still applied, because database
 * sizes differ between members and all members must apply the same writes. Its client therefore gets the response, where
 * etcd returns the same no-space error as for a write that it has refused.
 */
export function quotaGuard(quota: Quota, mvcc: Mvcc): Guard {
  return (next) => (operation, context) => {
    const costBytes = quotaCost(operation);
    if (quota.fits(costBytes)) return next(operation, context);
    // The size is up to date if this member has caught up with the log and no compaction is pending. A waiting request
    // shows that it has caught up, because the entry must have been proposed just now.
    const isSizeCurrent = context.hasWaitingRequest && mvcc.compactionJobs.length === 0;
    return withQuotaExceeded(next(operation, context), { kind: "quota-exceeded", costBytes, isSizeCurrent });
  };
}

function* withQuotaExceeded(
  evaluation: Evaluation,
  event: ApplyEvent & { readonly kind: "quota-exceeded" },
): Fetching<ApplyResult> {
  const result = isEvaluated(evaluation) ? evaluation : yield* evaluation;
  return { ...result, applyEvents: [...result.applyEvents, event] };
}
