import { JobError } from "./job-error.ts";
import type { JobDependencies } from "./job-dependencies.ts";

/**
 * Throws a JobError if `folder` has fewer than `neededBytes` free. `purpose` follows "not enough disk space" in the
 * message.
 */
export async function requireFreeSpace(
  { freeBytes, spaceLimitBytes = Infinity }: Pick<JobDependencies, "freeBytes" | "spaceLimitBytes">,
  folder: string,
  neededBytes: number,
  purpose: string,
): Promise<void> {
  const free = Math.min(await freeBytes(folder), spaceLimitBytes);
  if (free >= neededBytes) return;
  const sizes = `${String(free)} bytes are free in ${folder} and ${String(neededBytes)} are needed`;
  const advice = "set spec.jobs.scratch in the EtcdBackupStore, with a larger size if it is already set";
  throw new JobError("NoSpace", `not enough disk space ${purpose}: ${sizes}; ${advice}`);
}
