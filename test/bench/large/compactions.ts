import { readFileSync } from "node:fs";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { Figures } from "../shared/driver.ts";

/** The text is etcd's. */
export const COMPACTION_FINISHED = "finished scheduled compaction";
const TIMEOUT_MS = 30 * 60_000;

interface CompactionLine {
  readonly took: string;
  readonly "number-of-keys-compacted": number;
  readonly "current-db-size-in-use-bytes": number;
}

/** Waits until a member has finished `count` compactions, and returns their figures from its log. */
export async function finishedCompactions(member: ClusterMember, count: number): Promise<readonly Figures[]> {
  const readLines = (): readonly string[] | undefined => {
    const lines = readFileSync(member.logPath, "utf8")
      .split("\n")
      .slice(0, -1)
      .filter((line) => line.includes(COMPACTION_FINISHED));
    return lines.length >= count ? lines : undefined;
  };
  const lines = await waitUntil("the compactions have finished", readLines, { timeoutMs: TIMEOUT_MS, everyMs: 500 });
  return lines.map((text) => {
    const line = JSON.parse(text) as CompactionLine;
    return {
      seconds: Number.parseFloat(line.took) / 1000,
      deletedRows: line["number-of-keys-compacted"],
      storeMib: line["current-db-size-in-use-bytes"] / 1024 ** 2,
    };
  });
}
