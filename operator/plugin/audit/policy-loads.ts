import { AUDIT_LINE_START } from "../../../server/state/policy/audit-line.ts";

const LOAD_MESSAGE = "loaded the policy file";
/** Matches the time and the checksum, in the JSON format and in the text format. */
const LOAD_FIELDS = /(\d{4}-\d\d-\d\dT[\d:.]+Z).*?\b([\da-f]{64})\b/;

/** A line of the ordinary log that says that a member has put a policy in force. */
export interface PolicyLoad {
  readonly atMs: number;
  readonly checksum: string;
  /** False for the load at the member's start. */
  readonly isReload: boolean;
}

/** Finds the loads in the lines of one container. `includesStart` says whether the lines begin at its start. */
export function findPolicyLoads(lines: readonly string[], includesStart: boolean): readonly PolicyLoad[] {
  return lines
    .filter((line) => line.includes(LOAD_MESSAGE) && !line.includes(AUDIT_LINE_START))
    .flatMap((line) => {
      const [, time = "", checksum = ""] = LOAD_FIELDS.exec(line) ?? [];
      const atMs = Date.parse(time);
      return Number.isNaN(atMs) ? [] : [{ atMs, checksum }];
    })
    .map(({ atMs, checksum }, index) => ({ atMs, checksum, isReload: index > 0 || !includesStart }));
}

/** Returns the time of the last load that replaced another policy, if there is one. */
export function lastPolicyChangeMs(loads: readonly PolicyLoad[]): number | undefined {
  const byTime = loads.toSorted((a, b) => a.atMs - b.atMs);
  return byTime.findLast(
    ({ isReload, checksum }, index) => isReload || checksum !== (byTime[index - 1]?.checksum ?? checksum),
  )?.atMs;
}
