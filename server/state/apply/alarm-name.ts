import { AlarmType } from "../../lib/proto/gen/rpc_pb.js";

/**
 * Returns an alarm type's name as Go prints it. An unknown type, from another release or from a client, prints as its
 * number.
 */
export function alarmName(alarm: AlarmType): string {
  return AlarmType[alarm] ?? String(alarm);
}
