import { JobError } from "./job-error.ts";
import type { JobWorld } from "./job-world.ts";

/** Ends a Job whose pod has not so many bytes free in a folder; `purpose` goes on from "no room". */
export async function requireRoom(
  { freeBytes }: Pick<JobWorld, "freeBytes">,
  folder: string,
  needed: number,
  purpose: string,
): Promise<void> {
  const free = await freeBytes(folder);
  if (free >= needed) return;
  const sizes = `${String(free)} bytes are free in ${folder} and ${String(needed)} are needed`;
  throw new JobError("NoSpace", `not enough disk space ${purpose}: ${sizes}; give the node more ephemeral storage`);
}
