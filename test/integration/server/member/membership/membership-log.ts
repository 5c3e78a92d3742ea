import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { repositoryRoot } from "#/tools/repository-root.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";

/** A summary of the membership changes in the combined logs of all members. */
export interface MembershipLog {
  readonly entries: number;
  readonly joint: number;
  readonly simple: number;
  /** Changes that began while another was in progress, and leave entries without a matching enter entry. */
  readonly overlaps: readonly string[];
  /** Pairs of different committed entries that two members have at the same index. */
  readonly conflicts: readonly string[];
  /** Whether every joint configuration that was entered has also been left. */
  readonly isLeft: boolean;
  readonly lines: readonly string[];
}

/** Dumps and merges the logs of the given members, including removed ones. */
export function membershipLog(dataDirs: readonly string[]): MembershipLog {
  const entries = new Map<number, string>();
  const conflicts: string[] = [];
  for (const dataDir of dataDirs) {
    for (const line of dumpLog(dataDir)) {
      const index = Number(line.slice(0, line.indexOf("\t")));
      const known = entries.get(index);
      if (known === undefined) entries.set(index, line);
      else if (known !== line) conflicts.push(`${known} | ${line}`);
    }
  }
  return { ...summarizeChanges(entries), conflicts, entries: entries.size };
}

/** Returns the committed entries of one log, except those that a snapshot has replaced. */
function dumpLog(dataDir: string): readonly string[] {
  const main = join(repositoryRoot, "server/cli/kvorum-main.ts");
  const args = ["--no-warnings", main, "dump-log", dataDir, "--format", "text"];
  const text = execFileSync(process.execPath, args, { encoding: "utf8", maxBuffer: 1 << 30 });
  return text.split("\n").filter((line) => /^\d+\t\d+\t(request|empty|conf-change|conf-change-v2)\t/.test(line));
}

function summarizeChanges(entries: ReadonlyMap<number, string>) {
  const overlaps: string[] = [];
  const lines: string[] = [];
  let entered: string | undefined;
  let [joint, simple] = [0, 0];
  for (const [, line] of [...entries].toSorted(([a], [b]) => a - b)) {
    const [, , type = "", json = "{}"] = line.split("\t");
    if (!type.startsWith("conf-change")) continue;
    lines.push(line);
    const { phase = "simple" } = JSON.parse(json) as { phase?: string };
    const isLeave = phase === "leave-joint";
    if (isLeave === (entered === undefined)) overlaps.push(line);
    if (phase === "simple") simple++;
    else if (isLeave) entered = undefined;
    else {
      joint++;
      entered = line;
    }
  }
  return { overlaps, lines, joint, simple, isLeft: entered === undefined };
}

/**
 * Checks that the members' logs agree and that no membership changes overlap. For Kvorum, also checks that there is a
 * joint change for each voter change. etcd's log never contains a joint change.
 */
export function checkMembershipLog(
  log: MembershipLog,
  isKvorum: boolean,
  voterChanges: number,
  verdicts: Verdicts,
): void {
  const counts = `${String(log.joint)} joint and ${String(log.simple)} simple changes in ${String(log.entries)} entries`;
  verdicts.check(
    log.conflicts.length === 0,
    `the logs of all members agree on every committed entry ${log.conflicts.slice(0, 3).join("; ")}`,
  );
  verdicts.check(
    log.overlaps.length === 0 && log.isLeft,
    `no two changes overlap: ${counts} ${log.overlaps.slice(0, 3).join("; ")}`,
  );
  if (!isKvorum) return;
  verdicts.check(
    log.joint >= voterChanges,
    `every change of voters entered and left a joint configuration: ${String(log.joint)} joint, ${String(voterChanges)} were requested`,
  );
}
