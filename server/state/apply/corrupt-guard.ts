import { DomainError } from "../../lib/base/domain-error.ts";
import { AlarmType } from "../../lib/proto/gen/rpc_pb.js";
import type { Alarms } from "./alarms.ts";
import type { Guard } from "./applier.ts";
import type { Operation } from "./operation.ts";

const REJECTED_KINDS: ReadonlySet<Operation["kind"]> = new Set([
  "range",
  "put",
  "delete-range",
  "txn",
  "compaction",
  "lease-grant",
  "lease-revoke",
] as const);

/** Rejects key operations, compactions, and lease grants and revocations while any member has a CORRUPT alarm. */
export function corruptGuard(alarms: Alarms): Guard {
  return (next) => (operation, context) => {
    if (REJECTED_KINDS.has(operation.kind) && alarms.has(AlarmType.CORRUPT)) throw new DomainError("corrupt");
    return next(operation, context);
  };
}
