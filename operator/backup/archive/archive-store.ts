import { jobErrorOf, type JobError } from "../job-error.ts";
import type { JobWorld } from "../job-world.ts";
import type { ObjectStore } from "../object-store.ts";
import type { SegmentStore } from "./segment-store.ts";

/** An archiver runs for months, so it opens the store again this often to pick up rotated credentials. */
const REOPEN_MS = 300_000;

/** The store of an archiver, and what last went wrong with it. */
export class ArchiveStore {
  readonly #open: () => Promise<ObjectStore>;
  readonly #keyFile: string | undefined;
  readonly #world: JobWorld;
  /** Each task has its own connection, so that closing one interrupts no other. */
  readonly #tasks = new Map<string, { readonly store: ObjectStore; readonly openedMs: number }>();
  readonly #problems = new Map<string, JobError>();

  constructor(open: () => Promise<ObjectStore>, keyFile: string | undefined, world: JobWorld) {
    this.#open = open;
    this.#keyFile = keyFile;
    this.#world = world;
  }

  get problem(): JobError | undefined {
    return this.#problems.get("upload") ?? [...this.#problems.values()][0];
  }

  /** Runs one step of a task. If it fails, the result is undefined and `problem` says why. */
  async attempt<T>(task: "upload" | "survey", work: (store: SegmentStore) => Promise<T>): Promise<T | undefined> {
    try {
      if (performance.now() - (this.#tasks.get(task)?.openedMs ?? Infinity) > REOPEN_MS) this.#close(task);
      const opened = this.#tasks.get(task) ?? { store: await this.#open(), openedMs: performance.now() };
      this.#tasks.set(task, opened);
      const result = await work({ store: opened.store, keyFile: this.#keyFile, world: this.#world });
      this.#problems.delete(task);
      return result;
    } catch (error) {
      const problem = jobErrorOf(error);
      if (problem.code !== this.#problems.get(task)?.code) this.#world.log(`${problem.message}; retrying`);
      this.#problems.set(task, problem);
      this.#close(task);
      return undefined;
    }
  }

  /** Runs a request of a user, whose failure is not the archiver's problem. */
  async once<T>(work: (store: SegmentStore) => Promise<T>): Promise<T> {
    const store = await this.#open();
    return work({ store, keyFile: this.#keyFile, world: this.#world }).finally(() => store.close());
  }

  close(): void {
    for (const task of this.#tasks.keys()) this.#close(task);
  }

  #close(task: string): void {
    this.#tasks.get(task)?.store.close();
    this.#tasks.delete(task);
  }
}
