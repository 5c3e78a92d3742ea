import { setTimeout as sleep } from "node:timers/promises";
import type { Store } from "../../../server/storage/backend/store.ts";
import { freeBytes } from "../../../server/storage/disk/free-space.ts";
import { nodeDisk } from "../../../server/storage/disk/node-disk.ts";
import type { Disk } from "../../../server/lib/ports/disk.ts";
import type { JobProgress } from "../../types/jobs/job-progress.ts";
import type { OpenStore } from "../../../server/member/data-dir/recovered.ts";

/** The host services that a Job uses. Tests can replace them. */
export interface JobDependencies {
  readonly disk: Disk;
  readonly openMemberStore: OpenStore;
  /** Returns the number of bytes that can still be written in a folder. */
  readonly freeBytes: (folder: string) => Promise<number>;
  /** The limit of the pod's ephemeral storage, which `freeBytes` cannot see. */
  readonly spaceLimitBytes?: number | undefined;
  readonly now: () => Date;
  readonly pause: (ms: number) => Promise<void>;
  readonly log: (line: string) => void;
  /**
   * Reports bytes that were transferred without local file I/O, so that they count as progress and the Job is not
   * considered stalled.
   */
  readonly countBytes?: (bytes: number) => void;
  /** Starts a step of the reported progress, which then follows from the I/O on `disk`. */
  readonly beginStep?: (step: JobProgress["step"], totalBytes?: number) => void;
}

/** Creates the dependencies that use the real host. */
export function createJobDependencies(log: (line: string) => void): JobDependencies {
  return { disk: nodeDisk, openMemberStore, freeBytes, now: () => new Date(), pause: (ms) => sleep(ms), log };
}

/**
 * Opens a member's store. LevelDB is imported on demand, because only the Jobs that work on a member's volume need it.
 */
async function openMemberStore(folder: string): Promise<Store> {
  const { openDiskStore } = await import("../../../server/storage/store/open-store.ts");
  return openDiskStore(folder);
}
