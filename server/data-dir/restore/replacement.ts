import { join } from "node:path";
import type { Disk } from "../../ports/disk.ts";
import type { DataFolder } from "../data-folder.ts";
import { readSmallFile, writeDurableFile } from "../durable-file.ts";

/**
 * A restore in place makes the new data beside those that are there, in a folder of their own. They take their place in one
 * go, when a permit says so, and never before; the former ones lie aside until the new ones serve.
 */
export const REPLACEMENT = { former: "former", fresh: "restoring.new" } as const;

/** There from the first change on: whoever finds it goes on, and never back. */
const JOURNAL_FILE = "replacing.json";
/** What is not the member's: our own names, the process's lock, and what file systems make. */
const NOT_MOVED = new Set<string>([
  ...Object.values(REPLACEMENT),
  JOURNAL_FILE,
  `${JOURNAL_FILE}.new`,
  "lock",
  "lost+found",
]);

/** How far it is. `Former`: the old data go aside, or go if they are not worth it. `Fresh`: the new ones take their place. */
interface Journal {
  readonly phase: "Former" | "Fresh";
  readonly keepsFormer: boolean;
}

/** Where a restore makes new data for a volume that has others. */
export function newDataFolder(root: string): string {
  return join(root, REPLACEMENT.fresh);
}

/** Puts the new data in the place of those that are there. After a crash anywhere, `finishReplacement` goes on. */
export async function replaceData(
  disk: Disk,
  folder: DataFolder,
  { keepsFormer }: Pick<Journal, "keepsFormer">,
): Promise<void> {
  // A member that serves removes what lies aside: as long as there is anything, what came after it has not served.
  const hasFormerData = await disk.exists(join(folder.root, REPLACEMENT.former));
  await writeJournal(disk, folder, { phase: "Former", keepsFormer: keepsFormer && !hasFormerData });
  await finishReplacement(disk, folder);
}

/** Goes on with a replacement that was begun, if one was; whether that is so. */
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

/** Removes what is not needed any more once a member serves. Whether there was anything. */
export async function discardReplaced(disk: Disk, folder: DataFolder): Promise<boolean> {
  let found = false;
  for (const name of Object.values(REPLACEMENT)) {
    const path = join(folder.root, name);
    if (!(await disk.exists(path))) continue;
    found = true;
    await disk.remove(path);
  }
  if (found) await disk.syncFolder(folder.root);
  return found;
}

async function clearOldData(disk: Disk, { root }: DataFolder, { keepsFormer }: Journal): Promise<void> {
  const former = join(root, REPLACEMENT.former);
  if (keepsFormer) {
    await disk.makeFolder(former);
    return moveAll(disk, root, former);
  }
  for (const name of await disk.list(root)) if (!NOT_MOVED.has(name)) await disk.remove(join(root, name));
  await disk.syncFolder(root);
}

async function moveAll(disk: Disk, from: string, to: string): Promise<void> {
  if (!(await disk.exists(from))) return;
  for (const name of await disk.list(from)) {
    if (!NOT_MOVED.has(name)) await disk.rename(join(from, name), join(to, name));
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
