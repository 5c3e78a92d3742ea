import { readFileSync } from "node:fs";
import type { ClusterMember } from "../../support/members/cluster.ts";
import { waitUntil } from "../../support/time/wait-until.ts";
import type { Figures } from "../shared/driver.ts";

const FINISHED = "finished scheduled compaction";
const TIMEOUT_MS = 30 * 60_000;

/** The state of a store after its fill, before any compaction. */
export interface FilledStore {
  readonly rows: number;
  readonly revision: number;
}

interface CompactionLine {
  readonly took: string;
  readonly "compact-revision": number;
  readonly "number-of-keys-compacted": number;
  readonly "current-db-size-in-use-bytes": number;
}

/**
 * Waits until a member has finished `count` compactions, and returns their figures from its log. Each revision after the
 * fill must have added one row.
 */
export async function finishedCompactions(
  member: ClusterMember,
  filled: FilledStore,
  count: number,
): Promise<readonly Figures[]> {
  const readLines = (): readonly string[] | undefined => {
    const lines = readFileSync(member.logPath, "utf8")
      .split("\n")
      .slice(0, -1)
      .filter((line) => line.includes(FINISHED));
    return lines.length >= count ? lines : undefined;
  };
  const lines = await waitUntil("the compactions have finished", readLines, { timeoutMs: TIMEOUT_MS });
  let deletedBefore = 0;
  return lines.map((text) => {
    const line = JSON.parse(text) as CompactionLine;
    const seconds = Number.parseFloat(line.took) / 1000;
    const rows = filled.rows + line["compact-revision"] - filled.revision - deletedBefore;
    const deletedRows = line["number-of-keys-compacted"];
    deletedBefore += deletedRows;
    const storeMib = line["current-db-size-in-use-bytes"] / 1024 ** 2;
    return { seconds, rows, deletedRows, storeMib, rowMicros: (seconds * 1e6) / rows };
  });
}
