import type { Clock, Timer } from "../../../server/lib/ports/clock.ts";
import type { DiskFile } from "../../../server/lib/ports/disk.ts";
import { fileMethods } from "../../../server/lib/ports/file-methods.ts";
import { meteredStore } from "../../../server/storage/backend/metered-store.ts";
import { JobError } from "./job-error.ts";
import type { JobDependencies } from "./job-dependencies.ts";
import type { JobProgress } from "../../types/jobs/job-progress.ts";

const MINUTE_MS = 60_000;
/**
 * The number of minutes without progress after which a Job counts as stalled. It exceeds the timeouts for requests to
 * members and stores, because their errors name the cause and should be reported first.
 */
const STALL_MINUTES = 15;
/** The steps that are measured by the bytes that they write. The others are measured by the bytes that they read. */
const WRITING_STEPS: ReadonlySet<JobProgress["step"]> = new Set(["Receiving", "Building", "Downloading"] as const);

/**
 * Logs a Job's progress every minute, and reports when there has been none for too long. Every phase of a backup or
 * restore reads or writes a local file or a member's store, so progress is measured in those bytes.
 */
export class StallWatchdog {
  /** The metered dependencies. The Job must do its I/O through them. */
  readonly dependencies: JobDependencies;
  readonly #timer: Timer;
  #bytesThisMinute = 0;
  #idleMinutes = 0;
  #progress: JobProgress | undefined;

  constructor(dependencies: JobDependencies, clock: Pick<Clock, "every">, onStalled: (error: JobError) => void) {
    this.dependencies = {
      ...dependencies,
      disk: {
        ...dependencies.disk,
        open: async (path, mode) => this.#meteredFile(await dependencies.disk.open(path, mode)),
      },
      beginStep: (step, totalBytes) => {
        this.#progress = { step, doneBytes: 0, ...(totalBytes !== undefined && { totalBytes }) };
      },
      countBytes: (bytes) => void (this.#bytesThisMinute += bytes),
      openMemberStore: async (folder) =>
        meteredStore(await dependencies.openMemberStore(folder), (_, bytes) => {
          this.#bytesThisMinute += bytes;
        }),
    };
    this.#timer = clock.every(MINUTE_MS, () => {
      dependencies.log(`read or wrote ${String(this.#bytesThisMinute)} bytes in the last minute`);
      // The wait for a member's first chunk has its own timeout, which grows with the database.
      this.#idleMinutes = this.#bytesThisMinute > 0 || this.#progress?.step === "Preparing" ? 0 : this.#idleMinutes + 1;
      this.#bytesThisMinute = 0;
      if (this.#idleMinutes !== STALL_MINUTES) return;
      const message = `the Job made no progress for ${String(STALL_MINUTES)} minutes`;
      onStalled(new JobError("Stalled", `${message}: check the store and the disks of its node`));
    });
  }

  get progress(): JobProgress | undefined {
    return this.#progress;
  }

  stop(): void {
    this.#timer.cancel();
  }

  #count(direction: "read" | "write", bytes: number): void {
    this.#bytesThisMinute += bytes;
    if (!this.#progress || WRITING_STEPS.has(this.#progress.step) !== (direction === "write")) return;
    const { doneBytes, totalBytes = Infinity } = this.#progress;
    this.#progress = { ...this.#progress, doneBytes: Math.min(totalBytes, doneBytes + bytes) };
  }

  #meteredFile(file: DiskFile): DiskFile {
    return {
      ...fileMethods(file),
      read: async (position, length, into) => {
        const bytes = await file.read(position, length, into);
        this.#count("read", bytes.length);
        return bytes;
      },
      write: async (buffers, position) => {
        await file.write(buffers, position);
        for (const { length } of buffers) this.#count("write", length);
      },
    };
  }
}
