import { toJobError, type JobError } from "../job/job-error.ts";
import type { JobDependencies } from "../job/job-dependencies.ts";
import type { ObjectStore } from "../store/object-store.ts";
import type { SegmentStore } from "./segment-store.ts";

/** How often the store is reopened. An archiver runs for months, and must pick up rotated credentials. */
const REOPEN_INTERVAL_MS = 300_000;

/**
 * Manages an archiver's connections to its backup store. The archiver has two tasks, uploading files and scanning the
 * store, and this class records the last error of each.
 */
export class ArchiveStore {
  readonly #open: () => Promise<ObjectStore>;
  readonly #keyFile: string | undefined;
  readonly #dependencies: JobDependencies;
  /** The connections by task. Each task has its own, so that closing one does not interrupt another task. */
  readonly #connections = new Map<string, { readonly store: ObjectStore; readonly openedMs: number }>();
  readonly #lastErrors = new Map<string, JobError>();

  constructor(open: () => Promise<ObjectStore>, keyFile: string | undefined, dependencies: JobDependencies) {
    this.#open = open;
    this.#keyFile = keyFile;
    this.#dependencies = dependencies;
  }

  /** The error of a task whose last step failed. An upload error takes precedence. */
  get problem(): JobError | undefined {
    return this.#lastErrors.get("upload") ?? [...this.#lastErrors.values()][0];
  }

  /** Runs one step of a task. If the step fails, returns undefined and records the error in `problem`. */
  async attempt<T>(task: "upload" | "scan", work: (store: SegmentStore) => Promise<T>): Promise<T | undefined> {
    try {
      if (performance.now() - (this.#connections.get(task)?.openedMs ?? Infinity) > REOPEN_INTERVAL_MS)
        this.#close(task);
      const connection = this.#connections.get(task) ?? { store: await this.#open(), openedMs: performance.now() };
      this.#connections.set(task, connection);
      const result = await work({ store: connection.store, keyFile: this.#keyFile, dependencies: this.#dependencies });
      this.#lastErrors.delete(task);
      return result;
    } catch (error) {
      const problem = toJobError(error);
      if (problem.code !== this.#lastErrors.get(task)?.code) this.#dependencies.log(`${problem.message}; retrying`);
      this.#lastErrors.set(task, problem);
      this.#close(task);
      return undefined;
    }
  }

  /**
   * Runs a user's request on its own connection. A failure is thrown to the caller, and is not recorded in `problem`.
   */
  async runOnce<T>(work: (store: SegmentStore) => Promise<T>): Promise<T> {
    const store = await this.#open();
    return work({ store, keyFile: this.#keyFile, dependencies: this.#dependencies }).finally(() => store.close());
  }

  close(): void {
    for (const task of this.#connections.keys()) this.#close(task);
  }

  #close(task: string): void {
    this.#connections.get(task)?.store.close();
    this.#connections.delete(task);
  }
}
