import * as fs from "node:fs/promises";
import { messageOf } from "../../base/message-of.ts";
import { DamageError, type Damage } from "../../ports/damage-error.ts";
import { readDamagedRows, writeDamagedRows } from "./damaged-rows-file.ts";
import { LOG_BLOCK_BYTES, LogInspector } from "./leveldb-log.ts";
import { fileNumbers, numberedPath, readManifest, type Manifest, type TableFile } from "./leveldb-manifest.ts";
import { readTable } from "./leveldb-table.ts";
import { isDamageError } from "./leveldown-database.ts";

/**
 * Checks a store's files before LevelDB opens them, and rejects the damage that LevelDB would not report. LevelDB would
 * serve a table's wrong bytes, skip a part of a log, and create a new database if the CURRENT file is missing. The
 * newest tables are read first, until they add up to `maxTableBytes`.
 */
export async function checkStoreFiles(folder: string, maxTableBytes: number): Promise<void> {
  const names: readonly string[] = await fs.readdir(folder).catch(() => []);
  if (!names.some((name) => /^(CURRENT|\d+\.(ldb|log|val))$/.test(name))) return;
  const manifest = await readManifest(folder);
  for (const log of liveLogs(folder, names, manifest)) {
    for await (const { damage } of verifyLog(log)) if (damage) throw new DamageError("open", damage);
  }
  const recorded = await readDamagedRows(folder);
  for (const { damage } of recorded) {
    const table = manifest.tables.find(({ path }) => path === damage.file);
    if (!table)
      throw new DamageError("open", { ...damage, reason: `${damage.reason}, and LevelDB has copied its rows` });
    await checkTable(table);
  }
  if (recorded.length > 0) await writeDamagedRows(folder, []);
  let bytes = 0;
  for (const table of manifest.tables.toReversed()) {
    if (bytes >= maxTableBytes) return;
    await checkTable(table);
    bytes += table.sizeBytes;
  }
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

async function checkTable(table: TableFile): Promise<void> {
  for await (const { damaged } of readTable(table)) if (damaged[0]) throw new DamageError("open", damaged[0].damage);
}
