import { dirname } from "node:path";
import type { Disk } from "../ports/disk.ts";

/** Far more than any of the small files holds that a member keeps beside its data. */
const MAX_BYTES = 1024 * 1024;

/** The text of a small file; undefined if there is none. */
export async function readSmallFile(disk: Disk, path: string): Promise<string | undefined> {
  if (!(await disk.exists(path))) return undefined;
  const file = await disk.open(path, "read");
  try {
    return Buffer.from(await file.read(0, MAX_BYTES)).toString("utf8");
  } finally {
    await file.close();
  }
}

/** Puts a small file in place as a whole: after a crash it is the old one or the new one, and the new one stays. */
export async function writeDurableFile(disk: Disk, path: string, text: string): Promise<void> {
  const temporaryPath = `${path}.new`;
  await disk.remove(temporaryPath);
  const file = await disk.open(temporaryPath, "create");
  try {
    await file.write([Buffer.from(text)], 0);
    await file.datasync();
  } finally {
    await file.close();
  }
  await disk.rename(temporaryPath, path);
  await disk.syncFolder(dirname(path));
}
