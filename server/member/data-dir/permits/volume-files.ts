import { join } from "node:path";
import type { Disk } from "../../../lib/ports/disk.ts";
import { walExists } from "../../../storage/wal/wal.ts";
import { dataFolder, restoringFolder, type DataFolder } from "../data-folder.ts";
import { readSmallFile, writeDurableFile } from "../../../storage/disk/durable-file.ts";
import { formatOwnerFile, parseOwnerFile, type OwnerFile } from "./owner-file.ts";
import { newDataFolder } from "../restore/replacement.ts";
import { parseRestoredMarker, type RestoredMarker } from "../restore/restored-marker.ts";
import { hasDivergenceMarker } from "../safeguards/divergence-marker.ts";
import type { VolumeContents, VolumeFile } from "./volume-verdict.ts";

/**
 * The two metadata files that a volume holds beside the member folder. `owner.json` records which pod may use the data,
 * and `restored.json` records that a restore wrote the data.
 */
const OWNER_FILE = "owner.json";
export const RESTORED_FILE = "restored.json";

/** Reads the state of a volume without changing it. */
export async function readVolume(disk: Disk, folder: DataFolder): Promise<VolumeContents> {
  const preparedRestore = await readPreparedRestore(disk, folder);
  return {
    owner: await readFile(disk, join(folder.root, OWNER_FILE), parseOwnerFile),
    restored: await readFile(disk, join(folder.root, RESTORED_FILE), parseRestoredMarker),
    data: await detectDataState(disk, folder),
    ...(preparedRestore && { preparedRestore }),
    ...((await hasDivergenceMarker(disk, folder)) && { isDiverged: true }),
  };
}

/**
 * Reads the `restored.json` of the data that an in-place restore has prepared. Returns undefined if that file is
 * missing or unreadable, or if the prepared data has no WAL.
 */
async function readPreparedRestore(disk: Disk, { root }: DataFolder): Promise<RestoredMarker | undefined> {
  const newData = dataFolder(newDataFolder(root), undefined);
  const marker = await readFile(disk, join(newData.root, RESTORED_FILE), parseRestoredMarker);
  return marker.kind === "present" && (await detectDataState(disk, newData)) === "whole" ? marker.content : undefined;
}

/** Replaces the owner file atomically and durably. After a crash, it has either its old or its new contents. */
export async function writeOwnerFile(disk: Disk, folder: DataFolder, owner: OwnerFile): Promise<void> {
  await writeDurableFile(disk, join(folder.root, OWNER_FILE), formatOwnerFile(owner));
}

/**
 * Removes the data of a first start that never reached a peer, or of an abandoned restore. Call it only if the owner
 * file's state is "granted", which means that the member has not started yet.
 */
export async function discardData(disk: Disk, folder: DataFolder): Promise<void> {
  await disk.remove(join(folder.root, RESTORED_FILE));
  await disk.remove(folder.member);
  await disk.remove(restoringFolder(folder.root));
  await disk.syncFolder(folder.root);
}

async function readFile<T>(disk: Disk, path: string, parse: (text: string) => T): Promise<VolumeFile<T>> {
  const text = await readSmallFile(disk, path);
  if (text === undefined) return { kind: "absent" };
  try {
    return { kind: "present", content: parse(text) };
  } catch (error) {
    if (error instanceof SyntaxError) return { kind: "unreadable", reason: error.message };
    throw error;
  }
}

async function detectDataState(disk: Disk, folder: DataFolder): Promise<VolumeContents["data"]> {
  if (await walExists(disk, folder.wal)) return "whole";
  if (!(await disk.exists(folder.member))) return "none";
  return (await disk.list(folder.member)).length > 0 ? "partial" : "none";
}
