import { join } from "node:path";
import type { Disk } from "../../../lib/ports/disk.ts";
import type { DataFolder } from "../data-folder.ts";
import { readSmallFile, writeDurableFile } from "../../../storage/disk/durable-file.ts";

/**
 * The folders that an in-place restore uses to replace a member's data. The new data is built in `fresh`, beside the
 * existing data. It replaces the existing data as a whole, and only after the operator has authorized that with a
 * signed permit. The old data stays in `former` until a member serves the new data. A promotion builds in
 * `promoting`, and renames that folder to `fresh`.
 */
export const REPLACEMENT_FOLDERS = { former: "former", fresh: "restoring.new", promoting: "promoting.new" } as const;

/**
 * The journal that records the progress of a replacement. It is written before the first change. A process that finds
 * the journal completes the replacement, and never rolls it back.
 */
const JOURNAL_FILE = "replacing.json";
/**
 * The directory entries that are not member data, and are never moved: the replacement's own files, the process lock,
 * and the file system's `lost+found`.
 */
const NON_DATA_ENTRIES = new Set<string>([
  ...Object.values(REPLACEMENT_FOLDERS),
  JOURNAL_FILE,
  `${JOURNAL_FILE}.new`,
  "lock",
  "lost+found",
]);

/**
 * The progress of a replacement. In the phase `Former`, the old data is moved aside, or deleted if `keepsFormer` is
 * false. In the phase `Fresh`, the new data is moved into place.
 */
interface Journal {
  readonly phase: "Former" | "Fresh";
  readonly keepsFormer: boolean;
}

/** Returns the folder in which an in-place restore builds the new data. */
export function newDataFolder(root: string): string {
  return join(root, REPLACEMENT_FOLDERS.fresh);
}

/** Replaces the existing data with the new data. After a crash at any point, `finishReplacement` completes the work. */
export async function replaceData(
  disk: Disk,
  folder: DataFolder,
  { keepsFormer }: Pick<Journal, "keepsFormer">,
): Promise<void> {
  // A member removes the `former` folder once it serves clients. If that folder still exists, the current data was
  // never served and need not be kept.
  const hasFormerData = await disk.exists(join(folder.root, REPLACEMENT_FOLDERS.former));
  await writeJournal(disk, folder, { phase: "Former", keepsFormer: keepsFormer && !hasFormerData });
  await finishReplacement(disk, folder);
}

/** Completes a replacement that has been started. Returns whether there was one. */
export async function finishReplacement(disk: Disk, folder: DataFolder): Promise<boolean> {
  const journal = await readJournal(disk, folder);
  if (!journal) return false;
  const fresh = newDataFolder(folder.root);
  if (journal.phase === "Former") {
    await clearOldData(disk, folder, journal);
    await writeJournal(disk, folder, { ...journal, phase: "Fresh" });
  }
  await moveAll(disk, fresh, folder.root);
  await disk.remove(fresh);
  await disk.remove(join(folder.root, JOURNAL_FILE));
  await disk.syncFolder(folder.root);
  return true;
}

/**
 * Removes the leftover folders of a replacement. Call it once the member serves clients. Returns whether there were
 * any.
 */
export async function discardReplacedData(disk: Disk, folder: DataFolder): Promise<boolean> {
  let found = false;
  for (const name of Object.values(REPLACEMENT_FOLDERS)) {
    const path = join(folder.root, name);
    if (!(await disk.exists(path))) continue;
    found = true;
    await disk.remove(path);
  }
  if (found) await disk.syncFolder(folder.root);
  return found;
}

async function clearOldData(disk: Disk, { root }: DataFolder, { keepsFormer }: Journal): Promise<void> {
  const former = join(root, REPLACEMENT_FOLDERS.former);
  if (keepsFormer) {
    await disk.makeFolder(former);
    return moveAll(disk, root, former);
  }
  for (const name of await disk.list(root)) if (!NON_DATA_ENTRIES.has(name)) await disk.remove(join(root, name));
  await disk.syncFolder(root);
}

async function moveAll(disk: Disk, from: string, to: string): Promise<void> {
  if (!(await disk.exists(from))) return;
  for (const name of await disk.list(from)) {
    if (!NON_DATA_ENTRIES.has(name)) await disk.rename(join(from, name), join(to, name));
  }
  await disk.syncFolder(to);
  await disk.syncFolder(from);
}

function writeJournal(disk: Disk, { root }: DataFolder, journal: Journal): Promise<void> {
  return writeDurableFile(disk, join(root, JOURNAL_FILE), JSON.stringify(journal));
}

async function readJournal(disk: Disk, { root }: DataFolder): Promise<Journal | undefined> {
  const text = await readSmallFile(disk, join(root, JOURNAL_FILE));
  return text === undefined ? undefined : (JSON.parse(text) as Journal);
}
