import { DomainError } from "../../lib/base/domain-error.ts";
import { AlarmType } from "../../lib/proto/gen/rpc_pb.js";
import type { Alarms } from "./alarms.ts";
import type { Guard } from "./applier.ts";
import { quotaCost } from "./quota.ts";

/**
 * Rejects operations that add data while any member has a NOSPACE alarm. Deletions and compactions are still applied.
 */
export function noSpaceGuard(alarms: Alarms): Guard {
  return (next) => (operation, context) => {
    if (alarms.has(AlarmType.NOSPACE) && quotaCost(operation) > 0) throw new DomainError("no-space");
    return next(operation, context);
  };
}
