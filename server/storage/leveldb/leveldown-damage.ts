import * as fs from "node:fs/promises";
import type { KeyBounds } from "../backend/damaged-rows.ts";
import { compareBytes } from "../../lib/base/bytes.ts";
import { messageOf } from "../../lib/base/message-of.ts";
import { DamageError, type Damage } from "../../lib/ports/damage-error.ts";
import { KEY_SUFFIX_BYTES } from "./leveldb-cursor.ts";
import { LOG_BLOCK_BYTES, LogInspector } from "./leveldb-log.ts";
import { readManifest, type Manifest, type TableFile } from "./leveldb-manifest.ts";
import { blockEntries, readTable, restartPoints, type DamagedBlock } from "./leveldb-table.ts";
import { isDamageError } from "../leveldown/leveldown-database.ts";
import { fileNumbers, numberedPath } from "../backend/numbered-files.ts";

const MAX_START_CHECK_BYTES = 1024 * 1024 * 1024;

/**
 * Checks the files from which LevelDB recovers, and rejects the damage that LevelDB would not report. It would skip a part
 * of a log, and create a new database if the CURRENT file is missing. Returns undefined if the folder has no database.
 */
export async function checkManifestAndLogs(folder: string): Promise<Manifest | undefined> {
  const names: readonly string[] = await fs.readdir(folder).catch(() => []);
  if (!names.some((name) => /^(CURRENT|\d+\.(ldb|log|val))$/.test(name))) return undefined;
  const manifest = await readManifest(folder);
  for (const log of liveLogs(folder, names, manifest)) {
    for await (const { damage } of verifyLog(log)) if (damage) throw new DamageError("open", damage);
  }
  return manifest;
}

/** Throws a DamageError for the first damaged block of these tables that `isFatal` accepts. */
export async function rejectDamagedTables(
  tables: readonly TableFile[],
  isFatal: (block: DamagedBlock) => boolean = () => true,
): Promise<void> {
  for (const table of tables) {
    const found = (await findDamagedBlocks(table)).find(isFatal);
    if (found) throw new DamageError("open", found.damage);
  }
}

/** Returns the newest tables, until they add up to the bytes that a starting member reads at most. */
export function newestTables({ tables }: Manifest): readonly TableFile[] {
  let bytes = 0;
  return tables.toReversed().filter(({ sizeBytes }) => (bytes += sizeBytes) - sizeBytes < MAX_START_CHECK_BYTES);
}

/**
 * Returns the paths of the logs whose batches are in no table, oldest first. Throws a DamageError if the oldest is
 * missing beside a later one. That is also how a manifest looks that has lost its last records.
 */
export function liveLogs(folder: string, names: readonly string[], { logNumber }: Manifest): readonly string[] {
  const numbers = fileNumbers(names, ".log").filter((number) => number >= logNumber);
  // The manifest of a new database names the log 0, which never exists.
  if (logNumber > 0 && numbers.length > 0 && numbers[0] !== logNumber) {
    const file = numberedPath(folder, logNumber, ".log");
    throw new DamageError("open", { file, reason: "the log that the manifest names is missing" });
  }
  return numbers.map((number) => numberedPath(folder, number, ".log"));
}

/**
 * Throws a DamageError if a store has no log. LevelDB would open it in the state of its last table, however old that is.
 * A member accepts that, because its WAL has the later entries.
 */
export async function rejectMissingLog(folder: string): Promise<void> {
  if (liveLogs(folder, await fs.readdir(folder), await readManifest(folder)).length === 0)
    throw new DamageError("open", { file: folder, reason: "LevelDB's log is missing" });
}

/** Reads a log block by block. The last step reports damage in the middle of the log, if there is any. */
export async function* verifyLog(file: string): AsyncGenerator<{ readonly bytes: number; readonly damage?: Damage }> {
  const inspector = new LogInspector();
  for await (const _ of inspector.read(file)) yield { bytes: LOG_BLOCK_BYTES };
  if (inspector.gapOffset === undefined) return;
  yield { bytes: 0, damage: { file, reason: `the file is corrupt at offset ${String(inspector.gapOffset)}` } };
}

/** Converts an error from LevelDB to a DamageError if it indicates damaged files. */
export function withRecoveryAdvice(error: unknown, folder: string): unknown {
  if (!isDamageError(error) || error instanceof DamageError) return error;
  return new DamageError(error.operation, { file: folder, reason: messageOf(error.cause) });
}

/** Returns the damaged blocks of a table. */
export async function findDamagedBlocks(table: TableFile): Promise<readonly DamagedBlock[]> {
  const found: DamagedBlock[] = [];
  for await (const { damaged } of readTable(table)) found.push(...damaged);
  return found;
}

/**
 * Checks whether damage has changed the order of a block's keys, or the places at which LevelDB looks for them. LevelDB
 * then aborts the process, or refuses writes.
 */
export function isDisordered({ block, first, last }: DamagedBlock): boolean {
  return !block || !restartsAtEntries(block) || !isOrdered(block, { first, last });
}

function restartsAtEntries(block: Uint8Array): boolean {
  const ends = blockEntries(block).map(([, value]) => value.byteOffset + value.length - block.byteOffset);
  const boundaries = new Set(ends);
  const [first, ...others] = restartPoints(block);
  return first === 0 && others.every((offset) => boundaries.has(offset));
}

function isOrdered(block: Uint8Array, { first, last }: KeyBounds): boolean {
  let previous: Uint8Array | undefined;
  for (const [internalKey] of blockEntries(block)) {
    const key = internalKey.subarray(0, -KEY_SUFFIX_BYTES);
    const order = compareBytes(previous?.subarray(0, -KEY_SUFFIX_BYTES) ?? first, key);
    // The versions of one key are in the order of descending suffixes, which are little-endian.
    if (order > 0 || (order === 0 && previous && compareBytes(suffixOf(previous), suffixOf(internalKey)) <= 0))
      return false;
    previous = internalKey;
  }
  return previous !== undefined && compareBytes(previous.subarray(0, -KEY_SUFFIX_BYTES), last) <= 0;
}

function suffixOf(internalKey: Uint8Array): Uint8Array {
  return internalKey.subarray(-KEY_SUFFIX_BYTES).toReversed();
}
