import type { Quota } from "./quota.ts";
import type { Fetching } from "../mvcc/fetching.ts";
import { isWorkedOut, type Applied, type Applying, type Guard } from "./applier.ts";

/**
 * Notices that the database has outgrown its quota. The write is applied all the same, because the others apply
 * it and sizes differ between members; its answer is an error, and the fact leads to an alarm that all obey.
 */
export function quotaGuard(quota: Quota): Guard {
  return (next) => (operation, context) => {
    const { dbSize } = quota;
    return quota.hasRoomFor(operation) ? next(operation, context) : exceeding(next(operation, context), dbSize);
  };
}

function* exceeding(applying: Applying, dbSize: number): Fetching<Applied> {
  const applied = isWorkedOut(applying) ? applying : yield* applying;
  return { ...applied, fault: "no-space", facts: [...applied.facts, { kind: "quota-exceeded", dbSize }] };
}
