import { hexId, type HexId } from "../hex-id.ts";
import type { RunningMember } from "./running-member.ts";

/** An alarm as etcd's Status lists it. Protobuf's text format leaves out an ID of 0. */
const CORRUPT_ALARM = /^(?:memberID:(\d+) +)?alarm:CORRUPT\b/;

/** Checks whether a CORRUPT alarm names this very member, whose data then differs from the others'. */
export function hasOwnCorruptAlarm(member: RunningMember): boolean {
  return corruptMembers(member).includes(member.memberId);
}

/** Lists the members that the CORRUPT alarms name. */
export function corruptMembers({ errors }: RunningMember): readonly HexId[] {
  return errors.flatMap((error) => {
    const match = CORRUPT_ALARM.exec(error);
    return match ? [hexId(BigInt(match[1] ?? 0))] : [];
  });
}
