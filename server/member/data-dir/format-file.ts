import { join } from "node:path";
import type { Disk } from "../../lib/ports/disk.ts";
import { readSmallFile, writeDurableFile } from "../../storage/disk/durable-file.ts";
import { DataFolderError, NewerFormatError } from "./data-folder-error.ts";
import type { DataFolder } from "./data-folder.ts";

/** The version in `member/format`. A member migrates a directory with a lower one, and refuses a higher one. */
export const DATA_FORMAT = 5;
/** The text with which format 4 has kept older releases away from a store with an unfinished revision. */
const UNFINISHED_TEXT = "5 unfinished\n";

/** Checks whether a Kvorum member has ever initialized the data directory. */
export function isPrepared(disk: Disk, folder: DataFolder): Promise<boolean> {
  return disk.exists(formatFile(folder));
}

function formatFile(folder: DataFolder): string {
  return join(folder.member, "format");
}

/** Replaces the format file atomically and durably. */
export function writeFormat(disk: Disk, folder: DataFolder): Promise<void> {
  return writeDurableFile(disk, formatFile(folder), `${String(DATA_FORMAT)}\n`);
}

/** Reads the format file. Throws a DataFolderError if it is unreadable, or if a newer release wrote it. */
export async function readFormat(disk: Disk, folder: DataFolder): Promise<number> {
  const path = formatFile(folder);
  const text = (await readSmallFile(disk, path)) ?? "";
  const version = text === UNFINISHED_TEXT ? 4 : Number.parseInt(text, 10);
  if (version <= DATA_FORMAT) return version;
  if (Number.isNaN(version))
    throw new DataFolderError(
      `data directory ${folder.root}: ${path} does not contain a format version: remove it, and the next start re-creates it`,
    );
  throw new NewerFormatError(
    `data directory ${folder.root} has format ${String(version)}, written by a newer release; this ` +
      `release supports formats up to ${String(DATA_FORMAT)}: start the newer release again`,
  );
}
