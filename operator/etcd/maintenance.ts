import type { Client } from "../../server/client/client.ts";
import type { HexId } from "../types/hex-id.ts";
import { toEtcdResult, succeeded, type EtcdResult } from "./etcd-failure.ts";

/**
 * How long to wait for a defragmentation. The wait is short, because a defragmentation can take minutes and continues
 * after the caller disconnects.
 */
const DEFRAGMENT_WAIT_MS = 2000;
const ALARM_TIMEOUT_MS = 10_000;
/** Values of etcd's AlarmAction and AlarmType. */
const [GET, DEACTIVATE, NOSPACE, CORRUPT] = [0, 2, 1, 2];

/**
 * Starts a defragmentation of the single member that the client is connected to, and waits only briefly for it to
 * finish.
 */
export async function startDefragmentation(member: Client): Promise<EtcdResult<void>> {
  const result = await toEtcdResult(
    "defragmenting",
    member.maintenance.defragment({}, { timeoutMs: DEFRAGMENT_WAIT_MS }),
  );
  return result.ok || result.failure.kind === "TimedOut" ? succeeded(undefined) : result;
}

/** Disarms every listed NOSPACE alarm. After a restore, the alarms have the IDs of former members. */
export async function disarmNoSpace({ maintenance }: Client): Promise<EtcdResult<void>> {
  const options = { timeoutMs: ALARM_TIMEOUT_MS };
  const listed = await toEtcdResult("listing the alarms", maintenance.alarm({ action: GET }, options));
  if (!listed.ok) return listed;
  for (const { memberID, alarm } of listed.value.alarms) {
    if (alarm.valueOf() !== NOSPACE) continue;
    const result = await toEtcdResult(
      "disarming NOSPACE",
      maintenance.alarm({ action: DEACTIVATE, memberID, alarm }, options),
    );
    if (!result.ok) return result;
  }
  return succeeded(undefined);
}

/** Disarms the CORRUPT alarm that names this member. */
export async function disarmCorrupt({ maintenance }: Client, memberId: HexId): Promise<EtcdResult<void>> {
  const request = { action: DEACTIVATE, memberID: BigInt(`0x${memberId}`), alarm: CORRUPT };
  const result = await toEtcdResult("disarming CORRUPT", maintenance.alarm(request, { timeoutMs: ALARM_TIMEOUT_MS }));
  return result.ok ? succeeded(undefined) : result;
}
