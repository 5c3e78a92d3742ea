import { toJobError, type JobError } from "../job/job-error.ts";
import type { JobDependencies } from "../job/job-dependencies.ts";
import type { ObjectStore } from "../store/object-store.ts";
import type { SegmentStore } from "./segment-store.ts";

/** An archiver runs for months, so it opens the store again this often to pick up rotated credentials. */
const REOPEN_INTERVAL_MS = 300_000;

/** The store of an archiver, and what last went wrong with it. */
export class ArchiveStore {
  readonly #open: () => Promise<ObjectStore>;
  readonly #keyFile: string | undefined;
  readonly #dependencies: JobDependencies;
  /** Each task has its own connection, so that closing one interrupts no other. */
  readonly #connections = new Map<string, { readonly store: ObjectStore; readonly openedMs: number }>();
  readonly #problems = new Map<string, JobError>();

  constructor(open: () => Promise<ObjectStore>, keyFile: string | undefined, dependencies: JobDependencies) {
    this.#open = open;
    this.#keyFile = keyFile;
    this.#dependencies = dependencies;
  }

  get problem(): JobError | undefined {
    return this.#problems.get("upload") ?? [...this.#problems.values()][0];
  }

  /** Runs one step of a task. If it fails, the result is undefined and `problem` says why. */
  async attempt<T>(task: "upload" | "scan", work: (store: SegmentStore) => Promise<T>): Promise<T | undefined> {
    try {
      if (performance.now() - (this.#connections.get(task)?.openedMs ?? Infinity) > REOPEN_INTERVAL_MS)
        this.#close(task);
      const connection = this.#connections.get(task) ?? { store: await this.#open(), openedMs: performance.now() };
      this.#connections.set(task, connection);
      const result = await work({ store: connection.store, keyFile: this.#keyFile, dependencies: this.#dependencies });
      this.#problems.delete(task);
      return result;
    } catch (error) {
      const problem = toJobError(error);
      if (problem.code !== this.#problems.get(task)?.code) this.#dependencies.log(`${problem.message}; retrying`);
      this.#problems.set(task, problem);
      this.#close(task);
      return undefined;
    }
  }

  /** Runs a request of a user, whose failure is not the archiver's problem. */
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
