import { DamageError, type Damage } from "../../lib/ports/damage-error.ts";
import type { Disk } from "../../lib/ports/disk.ts";
import type { ValueFile } from "./file-table.ts";
import { valueFilePath, type ValueFileOptions } from "./value-file-options.ts";
import { sizeOfFile } from "../../lib/ports/size-of-file.ts";
import { fileNumbers } from "../backend/numbered-files.ts";
import { VALUE_FILE_SUFFIX } from "../backend/value-pointer.ts";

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
    const size = await sizeOfFile(disk, path);
    const damage = describeLoss(path, size, file);
    if (damage && !onFailure) throw new DamageError("open", damage);
    if (damage) lost.add(file.number);
    else if (size !== file.sizeBytes) tooLong.push(file);
  }
  for (const { number, sizeBytes } of tooLong) {
    const file = await disk.open(valueFilePath(folder, number), "existing");
    await file.truncate(sizeBytes).finally(() => file.close());
  }
  const listed = new Set(files.map(({ number }) => number));
  for (const number of fileNumbers(names, VALUE_FILE_SUFFIX))
    if (!listed.has(number)) await disk.remove(valueFilePath(folder, number));
  return lost;
}

/** Returns the damage if a value file is missing or shorter than the file table says. */
export async function findLoss(disk: Disk, folder: string, file: ValueFile): Promise<Damage | undefined> {
  const path = valueFilePath(folder, file.number);
  return describeLoss(path, await sizeOfFile(disk, path), file);
}

function describeLoss(file: string, size: number | undefined, { sizeBytes }: ValueFile): Damage | undefined {
  if (size === undefined) return { file, reason: "the value file is missing" };
  if (size >= sizeBytes) return undefined;
  return { file, reason: `the value file has ${String(size)} of its ${String(sizeBytes)} bytes` };
}
