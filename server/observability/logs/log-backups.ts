import { createReadStream, createWriteStream, readdirSync, renameSync, rmSync } from "node:fs";
import { rm } from "node:fs/promises";
import { basename, dirname, extname, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { replaceFile } from "../../storage/disk/durable-file.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";

/** The retention, naming and compression settings for rotated log files. */
export interface BackupRules {
  /** The maximum age of a backup. With 0, there is no age limit. */
  readonly maxAgeDays: number;
  /** The maximum number of backups. With 0, there is no limit. */
  readonly maxBackups: number;
  /** Whether the timestamps in backup names use local time instead of UTC. */
  readonly isLocalTime: boolean;
  /** Whether backups are compressed with gzip. */
  readonly isCompressed: boolean;
}

const DAY_MS = 86_400_000;
const GZIP_SUFFIX = ".gz";
const TIMESTAMP_PATTERN = /^(\d{4}-\d{2}-\d{2})T(\d{2})-(\d{2})-(\d{2}\.\d{3})$/;

/** The files that are being compressed or are queued for compression. */
const compressing = new Set<string>();
let compressionQueue = Promise.resolve();

/**
 * Rotates a log file: renames it to `name-2006-01-02T15-04-05.000.ext` and deletes the backups that exceed the age or
 * count limit. Compression runs later in the background, because compressing 100 MB takes seconds.
 */
export function rotateLogFile(path: string, rules: BackupRules, now: Date): void {
  const { folder, stem, extension } = splitPath(path);
  renameSync(path, join(folder, `${stem}-${formatTimestamp(now, rules.isLocalTime)}${extension}`));
  const backups = listBackups(path, rules.isLocalTime);
  const cutoffMs = rules.maxAgeDays === 0 ? -Infinity : now.getTime() - rules.maxAgeDays * DAY_MS;
  const keepCount = rules.maxBackups === 0 ? backups.length : rules.maxBackups;
  backups.forEach(({ file, unixMs }, position) => {
    if (position >= keepCount || unixMs < cutoffMs) rmSync(file, { force: true });
    else if (rules.isCompressed && !file.endsWith(GZIP_SUFFIX)) compressLater(file);
  });
}

interface Backup {
  readonly file: string;
  readonly unixMs: number;
}

/** Lists the backups of a log file, newest first. */
function listBackups(path: string, isLocalTime: boolean): readonly Backup[] {
  const { folder, stem, extension } = splitPath(path);
  const backups: Backup[] = [];
  for (const name of readdirSync(folder)) {
    const uncompressedName = name.endsWith(GZIP_SUFFIX) ? name.slice(0, -GZIP_SUFFIX.length) : name;
    if (!uncompressedName.startsWith(`${stem}-`) || !uncompressedName.endsWith(extension)) continue;
    const unixMs = parseTimestamp(
      uncompressedName.slice(stem.length + 1, uncompressedName.length - extension.length),
      isLocalTime,
    );
    if (unixMs !== undefined) backups.push({ file: join(folder, name), unixMs });
  }
  return backups.toSorted((a, b) => b.unixMs - a.unixMs);
}

function splitPath(path: string): { readonly folder: string; readonly stem: string; readonly extension: string } {
  const extension = extname(path);
  return { folder: dirname(path), stem: basename(path, extension), extension };
}

function formatTimestamp(time: Date, isLocal: boolean): string {
  const adjusted = isLocal ? new Date(time.getTime() - time.getTimezoneOffset() * 60_000) : time;
  return adjusted.toISOString().slice(0, -1).replaceAll(":", "-");
}

function parseTimestamp(text: string, isLocal: boolean): number | undefined {
  const [, day, hours, minutes, seconds] = TIMESTAMP_PATTERN.exec(text) ?? [];
  if (day === undefined) return undefined;
  const unixMs = Date.parse(`${day}T${hours}:${minutes}:${seconds}${isLocal ? "" : "Z"}`);
  return Number.isNaN(unixMs) ? undefined : unixMs;
}

/**
 * Queues a file for compression. Files are compressed one at a time. If compression fails, for example on a full disk,
 * the next rotation retries it.
 */
function compressLater(file: string): void {
  if (compressing.has(file)) return;
  compressing.add(file);
  compressionQueue = compressionQueue.then(async () => {
    await compress(file).catch(() => undefined);
    compressing.delete(file);
  });
}

async function compress(file: string): Promise<void> {
  await replaceFile(nodeDisk, file + GZIP_SUFFIX, (temporaryPath) =>
    pipeline(createReadStream(file), createGzip(), createWriteStream(temporaryPath, { mode: 0o600 })),
  );
  await rm(file);
}
