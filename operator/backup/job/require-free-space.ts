import { JobError } from "./job-error.ts";
import type { JobDependencies } from "./job-dependencies.ts";

/**
 * Throws a JobError if `folder` has fewer than `neededBytes` free. `purpose` follows "not enough disk space" in the
 * message.
 */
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
