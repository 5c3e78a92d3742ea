import { AlarmType } from "../../proto/gen/rpc_pb.js";

/** An alarm's name as Go prints it: one that is not known here, from another release or a client, is its number. */
export function alarmName(alarm: AlarmType): string {
  return AlarmType[alarm] ?? String(alarm);
}
