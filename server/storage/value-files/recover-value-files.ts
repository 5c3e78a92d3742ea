import { join } from "node:path";
import { DamageError, type Damage } from "../../lib/ports/damage-error.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import type { Disk } from "../../lib/ports/disk.ts";
import type { ValueFile } from "./file-table.ts";
import { parseValueFileName, valueFilePath, type ValueFileOptions } from "./value-file-options.ts";

/**
 * Makes a folder's value files match the file table. It cuts off the bytes that no batch has committed, and removes the
 * files that the table does not list. Returns the listed files that are missing or too short. A member can do without
 * them, but a tool, which has no `onFailure`, rejects instead and changes nothing.
 */
export async function recoverValueFiles(
  { disk, folder, onFailure }: ValueFileOptions,
  files: readonly ValueFile[],
): Promise<ReadonlySet<number>> {
  const lost = new Set<number>();
  const names = await disk.list(folder);
  const tooLong: ValueFile[] = [];
  for (const file of files) {
    const path = valueFilePath(folder, file.number);
    const size = await fileSize(disk, path);
    const damage = describeLoss(path, size, file);
    if (damage && !onFailure) throw new DamageError("open", damage);
    if (damage) lost.add(file.number);
    else if (size !== file.sizeBytes) tooLong.push(file);
  }
  for (const { number, sizeBytes } of tooLong) await truncate(disk, valueFilePath(folder, number), sizeBytes);
  const listed = new Set(files.map(({ number }) => number));
  for (const name of names) {
    const number = parseValueFileName(name);
    if (number !== undefined && !listed.has(number)) await disk.remove(join(folder, name));
  }
  return lost;
}

/** Returns the damage if a value file is missing or shorter than the file table says. */
export async function findLoss(disk: Disk, folder: string, file: ValueFile): Promise<Damage | undefined> {
  const path = valueFilePath(folder, file.number);
  return describeLoss(path, await fileSize(disk, path), file);
}

function describeLoss(file: string, size: number | undefined, { sizeBytes }: ValueFile): Damage | undefined {
  if (size === undefined) return { file, reason: "the value file is missing" };
  if (size >= sizeBytes) return undefined;
  return { file, reason: `the value file has ${String(size)} of its ${String(sizeBytes)} bytes` };
}

/** Returns undefined if the file does not exist. */
async function fileSize(disk: Disk, path: string): Promise<number | undefined> {
  const file = await disk.open(path, "read").catch((error: unknown) => {
    if (!(error instanceof DiskError && error.code === "ENOENT")) throw error;
  });
  if (!file) return undefined;
  try {
    return await file.size();
  } finally {
    await file.close();
  }
}

async function truncate(disk: Disk, path: string, size: number): Promise<void> {
  const file = await disk.open(path, "existing");
  try {
    await file.truncate(size);
  } finally {
    await file.close();
  }
}
