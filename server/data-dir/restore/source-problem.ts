import type { StateMachine } from "../../apply/state-machine.ts";
import type { NodeId } from "../../base/ids.ts";
import { AlarmType } from "../../proto/gen/rpc_pb.js";
import { RestoreError } from "./restore-snapshot.ts";

/** Returns the evidence that a member's data differs from its cluster's. Without `selfId`, any member's alarm counts. */
export function divergenceOf({ failedEntries, alarms }: StateMachine, selfId: NodeId | undefined): string | undefined {
  const { divergedAt } = failedEntries;
  if (divergedAt !== undefined)
    return `the member applied entry ${String(divergedAt)}, which the other members failed to apply`;
  const isCorrupt = selfId === undefined ? alarms.has(AlarmType.CORRUPT) : alarms.isRaisedBy(selfId, AlarmType.CORRUPT);
  return isCorrupt ? "the member has the CORRUPT alarm, so its data differs from the other members'" : undefined;
}

/** Returns the error for a data directory whose restore may lack acknowledged writes, or hold wrong ones. */
export function refusedSourceError(problem: string): RestoreError {
  return new RestoreError(
    `the source may lack acknowledged writes, or hold wrong data: ${problem}. Nothing was restored. If no better source ` +
      "exists, accept this one with --skip-hash-check",
  );
}
