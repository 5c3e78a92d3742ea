import type { Fetching } from "../mvcc/fetching.ts";
import type { Mvcc } from "../mvcc/mvcc.ts";
import { isEvaluated, type ApplyResult, type Evaluation, type Guard } from "./applier.ts";
import type { ApplyEvent } from "./outcome.ts";
import { quotaCost, type Quota } from "./quota.ts";

/**
 * Reports a write that does not fit in the quota. The write is still applied, because the other members apply it and
 * sizes differ between members. Its client gets an error, unless a running compaction may still free enough space.
 */
export function quotaGuard(quota: Quota, mvcc: Mvcc): Guard {
  return (next) => (operation, context) => {
    const costBytes = quotaCost(operation);
    if (quota.fits(costBytes)) return next(operation, context);
    // An entry for which a client of this member is waiting was proposed just now, so the member has caught up.
    const isSizeCurrent = context.hasWaitingRequest && mvcc.compactionJobs.length === 0;
    return withQuotaExceeded(next(operation, context), { kind: "quota-exceeded", costBytes, isSizeCurrent });
  };
}

function* withQuotaExceeded(
  evaluation: Evaluation,
  event: ApplyEvent & { readonly kind: "quota-exceeded" },
): Fetching<ApplyResult> {
  const result = isEvaluated(evaluation) ? evaluation : yield* evaluation;
  return { ...result, ...(event.isSizeCurrent && { fault: "no-space" }), applyEvents: [...result.applyEvents, event] };
}
