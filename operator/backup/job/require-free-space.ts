import { JobError } from "./job-error.ts";
import type { JobDependencies } from "./job-dependencies.ts";

/** Ends a Job whose pod has not so many bytes free in a folder; `purpose` goes on from "no room". */
export async function requireFreeSpace(
  { freeBytes }: Pick<JobDependencies, "freeBytes">,
  folder: string,
  neededBytes: number,
  purpose: string,
): Promise<void> {
  const free = await freeBytes(folder);
  if (free >= neededBytes) return;
  const sizes = `${String(free)} bytes are free in ${folder} and ${String(neededBytes)} are needed`;
  throw new JobError("NoSpace", `not enough disk space ${purpose}: ${sizes}; give the node more ephemeral storage`);
}
