import { join } from "node:path";
import type { RowStore } from "../../storage/backend/store.ts";
import { lockDataDir } from "../../member/data-dir/data-dir-lock.ts";
import { NewerFormatError } from "../../member/data-dir/data-folder-error.ts";
import { dataFolder, type DataFolder, lockPath } from "../../member/data-dir/data-folder.ts";
import { readFormat } from "../../member/data-dir/format-file.ts";
import type { RestoreTarget } from "../../member/data-dir/restore/restore-snapshot.ts";
import type { Dropped } from "../../member/data-dir/salvage/dropped-data.ts";
import { SalvageError } from "../../member/data-dir/salvage/salvage-error.ts";
import type { SalvageSource } from "../../member/data-dir/salvage/salvage-source.ts";
import { salvage, type SalvageOptions, type SalvageReport } from "../../member/data-dir/salvage/salvage.ts";
import { findStoppedMember, type StoppedMember } from "../../member/data-dir/stopped-member/stopped-member.ts";
import { borrowProcessLock } from "../../storage/disk/borrowed-lock.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import { copyReadableRows } from "../../storage/leveldb/copy-readable-rows.ts";
import { openLeveldownStore } from "../../storage/leveldb/leveldown-store.ts";
import { NodeRangeReader } from "../../storage/store/node-range-reader.ts";
import { printableKey } from "../../lib/ports/damage-error.ts";
import type { DiskLock } from "../../lib/ports/disk.ts";
import { DiskError, LOCK_HELD } from "../../lib/ports/disk-error.ts";
import { readSurvivingRecords } from "../../storage/value-files/read-surviving-records.ts";
import { CommandError } from "../command-error.ts";
import { toolLog } from "../io/tool-log.ts";
import { stripChecksums } from "../../storage/checksums/strip-checksums.ts";
import { CHECKSUMS_FILE } from "../../storage/store/open-rows.ts";
import { withScratchFolder } from "./scratch-folder.ts";
import { unpackPointerRows } from "../../storage/value-files/unpack-pointer-rows.ts";
import { ValueReader } from "../../storage/value-files/value-reader.ts";

const NO_LOCK: DiskLock = { release: async () => undefined };

const REASONS = {
  current: "its current value cannot be read",
  replaced: "an old value cannot be read; a later write has replaced it",
  doubtful: "a lost write may have replaced this value",
  lease: "its lease is lost",
  unapplied: "a lost write may have created it",
} as const satisfies Record<Exclude<Dropped["kind"], "unknown">, string>;

type SalvageChoices = Pick<SalvageOptions, "keepsIdentity" | "acceptsProblems">;

/**
 * Runs `etcdutl snapshot restore DATA-DIR --salvage`, and prints a line for everything that it drops. Returns the
 * problem that it has accepted, if any.
 */
export async function salvageDataDir(
  dataDir: string,
  target: RestoreTarget,
  choices: SalvageChoices,
): Promise<string | undefined> {
  const folder = dataFolder(dataDir, undefined);
  await readFormat(nodeDisk, folder).catch((error: unknown) => {
    // The store itself shows whether its rows have checksums, so only a newer format matters.
    if (error instanceof NewerFormatError || error instanceof DiskError) throw error;
  });
  const member = await findStoppedMember(nodeDisk, dataDir);
  if (!member) throw new SalvageError(`data directory ${dataDir} contains no store of Kvorum`);
  const report = await withScratchFolder(target.folder.root, (scratch) =>
    salvageStore({ ...member, ...choices }, scratch, target),
  );
  for (const { file, reason } of report.corrected) toolLog("warn", "corrected a flipped bit", { file, reason });
  for (const dropped of report.dropped) process.stdout.write(`${droppedLine(dropped)}\n`);
  toolLog("info", "salvaged the data directory", { path: dataDir, dropped: report.dropped.length });
  return report.problem;
}

async function salvageStore(
  options: StoppedMember & SalvageChoices,
  scratch: string,
  target: RestoreTarget,
): Promise<SalvageReport> {
  const { storeFolder } = options;
  const isComplete = await nodeDisk.exists(join(storeFolder, CHECKSUMS_FILE));
  const lock = await lockSource(options.folder, scratch);
  const rangeReader = new NodeRangeReader({ usesThread: false });
  const reader = new ValueReader({ folder: storeFolder, rangeReader, onFailure: undefined });
  const source: SalvageSource = {
    async copyRows(copy) {
      const copied = { ...(await copyReadableRows(storeFolder, copy)), copy, folder: storeFolder, isComplete };
      return unpackPointerRows(copy, storeFolder, await stripChecksums(copied));
    },
    readRecords: (rows) => readSurvivingRecords(reader, rows),
  };
  const stores: RowStore[] = [];
  const openScratch = async (): Promise<RowStore> => {
    const store = await openLeveldownStore(join(scratch, `rows-${String(stores.length)}`));
    stores.push(store);
    return store;
  };
  try {
    return await salvage({ ...options, source, openScratch }, target);
  } finally {
    for (const store of stores) await store.close();
    await reader.close();
    await lock.release();
  }
}

function lockSource(folder: DataFolder, scratch: string): Promise<DiskLock> {
  const { root } = folder;
  const borrow = async (path: string): Promise<DiskLock> =>
    (await borrowProcessLock(lockPath(path), join(scratch, path === root ? "lock" : "member-lock"))) ?? NO_LOCK;
  return lockDataDir(nodeDisk, folder, borrow).catch((error: unknown) => {
    if (!(error instanceof DiskError && error.code === LOCK_HELD)) throw error;
    throw new CommandError(`data directory ${root} is in use by a running member: stop it first`, 1, { cause: error });
  });
}

function droppedLine(dropped: Dropped): string {
  if (dropped.kind === "unknown") {
    const { from, to } = dropped;
    const records =
      from === to ? `key at revision ${String(from)}` : `keys at revisions ${String(from)} to ${String(to)}`;
    return `dropped unknown ${records}: the data cannot be read`;
  }
  const revision = "revision" in dropped ? ` at revision ${String(dropped.revision)}` : "";
  return `dropped "${printableKey(dropped.key, Infinity)}"${revision}: ${REASONS[dropped.kind]}`;
}
