import { join } from "node:path";
import { DAMAGE_ADVICE, DiskError } from "../ports/disk-error.ts";
import type { Disk } from "../ports/disk.ts";
import type { ValueFile } from "./file-table.ts";
import { parseValueFileName, valueFilePath } from "./value-file-options.ts";

/**
 * Makes a folder's value files match the file table. It cuts off the bytes that no batch has committed, and removes the
 * files that the table does not list. If a listed file is missing or too short, it rejects and changes nothing.
 */
export async function recoverValueFiles(disk: Disk, folder: string, files: readonly ValueFile[]): Promise<void> {
  const names = await disk.list(folder);
  const existing = new Set(names.map(parseValueFileName));
  const tooLong: ValueFile[] = [];
  for (const file of files) {
    const path = valueFilePath(folder, file.number);
    if (!existing.has(file.number)) throw damageError(path, "the value file is missing");
    const size = await fileSize(disk, path);
    if (size < file.sizeBytes)
      throw damageError(path, `the value file has ${String(size)} of its ${String(file.sizeBytes)} bytes`);
    if (size > file.sizeBytes) tooLong.push(file);
  }
  for (const { number, sizeBytes } of tooLong) await truncate(disk, valueFilePath(folder, number), sizeBytes);
  const listed = new Set(files.map(({ number }) => number));
  for (const name of names) {
    const number = parseValueFileName(name);
    if (number !== undefined && !listed.has(number)) await disk.remove(join(folder, name));
  }
}

function damageError(path: string, reason: string): DiskError {
  return new DiskError("open", path, new Error(`${reason}: ${DAMAGE_ADVICE}`));
}

async function fileSize(disk: Disk, path: string): Promise<number> {
  const file = await disk.open(path, "read");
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
