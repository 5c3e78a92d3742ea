import { chmod } from "node:fs/promises";
import { join } from "node:path";

/** Lets the group read a file, and enter each folder between `root` and the file. `file` is relative to `root`. */
export async function shareWithGroup(root: string, file: string): Promise<void> {
  const parts = file.split("/").filter((part) => part !== "");
  for (let depth = 1; depth <= parts.length; depth++)
    await chmod(join(root, ...parts.slice(0, depth)), depth === parts.length ? 0o640 : 0o750);
}
