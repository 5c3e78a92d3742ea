import type { JobDependencies } from "#/operator/backup/job/job-dependencies.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { openDiskStore } from "#/server/storage/store/open-store.ts";

/**
 * Returns a Job's dependencies for tests. They use the real disk but report unlimited free space. The clock advances by
 * one second each time it is read, and `pause` returns immediately. Log lines are collected in `lines`.
 */
export function testJobDependencies(
  overrides: Partial<JobDependencies> = {},
): JobDependencies & { readonly lines: readonly string[] } {
  const lines: string[] = [];
  let seconds = 0;
  return {
    disk: nodeDisk,
    openMemberStore: openDiskStore,
    freeBytes: () => Promise.resolve(Number.MAX_SAFE_INTEGER),
    now: () => new Date(Date.UTC(2026, 0, 2, 3, 4, seconds++)),
    pause: () => Promise.resolve(),
    log: (line) => lines.push(line),
    lines,
    ...overrides,
  };
}
