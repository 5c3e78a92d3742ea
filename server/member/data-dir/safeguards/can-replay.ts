import type { Disk } from "../../../lib/ports/disk.ts";
import type { DataFolder } from "../data-folder.ts";
import { checkLogPositions } from "./data-verdict.ts";
import { inspectData } from "./inspect-data.ts";

/** Checks whether a data directory's WAL would fit its store, if that store ended at this entry. */
export async function canReplayAfter(disk: Disk, folder: DataFolder, index: number): Promise<boolean> {
  const verdict = await inspectData(disk, folder).catch(() => undefined);
  if (verdict?.kind !== "resume" || !verdict.store) return false;
  const term = verdict.log.contents.termAt(index) ?? 0;
  return checkLogPositions(verdict.log, verdict.store, { index, term }).kind === "fits";
}
