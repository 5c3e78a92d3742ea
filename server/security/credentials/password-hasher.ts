import { hash as digest } from "node:crypto";
import { availableParallelism } from "node:os";
import type { Worker } from "node:worker_threads";
import { assert } from "../../lib/base/assert.ts";
import { DomainError } from "../../lib/base/domain-error.ts";
import type { PasswordHasher } from "../../lib/ports/password-hasher.ts";
import { startWorker } from "../../lib/threads/start-worker.ts";
import { after } from "../../lib/timers/after.ts";

/**
 * The maximum number of callers that may wait for a hash or a comparison. A comparison is skipped if all of its callers
 * cancel while it is queued.
 */
export const MAX_WAITERS = 4096;
/**
 * The maximum number of hashing threads. They keep the process's priority, because at a lower priority a login on a
 * busy host takes seconds.
 */
const MAX_THREADS = Math.min(availableParallelism(), 4);
/** How often to check whether any caller still waits for a running job. */
const POLL_INTERVAL_MS = 1000;
/**
 * How long a job may occupy a thread while other jobs are queued. A bcrypt hash specifies its own cost factor, so one
 * comparison can take days.
 */
const MAX_RUN_MS = 60_000;

/** A request to the worker. */
export type HashingJob =
  | { readonly kind: "hash"; readonly password: string; readonly cost: number }
  | { readonly kind: "compare"; readonly password: string; readonly hash: string };

/** The worker's response. */
export interface HashingResult {
  readonly hash?: string;
  readonly isSame?: boolean;
}

/** A caller that is waiting for a result. */
interface Waiter {
  /** Returns false once the caller has canceled its request. */
  readonly isWanted: () => boolean;
  readonly resolve: (result: HashingResult) => void;
  readonly reject: (error: Error) => void;
}

/**
 * A job and all callers that requested it. Identical requests share a job, because many clients log in as the same user
 * after a server restart.
 */
interface PendingJob {
  readonly job: HashingJob;
  readonly name: string;
  waiters: Waiter[];
}

/**
 * Hashes and compares passwords with bcrypt in a pool of worker threads. On the event loop, bcrypt's JavaScript would
 * block for tens of milliseconds at a time. The threads start on demand and do not keep the process alive.
 */
export class WorkerPasswordHasher implements PasswordHasher {
  readonly #cost: number;
  /** The queued jobs by name, in order of arrival. */
  readonly #queuedJobs = new Map<string, PendingJob>();
  readonly #runningJobs = new Map<Worker, PendingJob>();
  readonly #idleWorkers: Worker[] = [];
  #waiterCount = 0;
  #hashCount = 0;

  constructor(cost: number) {
    this.#cost = cost;
  }

  async hash(password: string): Promise<string> {
    // Hash jobs are never shared, because each needs its own salt.
    const job = { kind: "hash", password, cost: this.#cost } as const;
    const { hash } = await this.#run(job, `hash ${String(this.#hashCount++)}`, () => true);
    assert(hash !== undefined, "the worker returns the password's hash");
    return hash;
  }

  async matches(password: string, hash: string, isWanted: () => boolean): Promise<boolean> {
    // The job's name uses a digest. An unauthenticated client can send a password of a megabyte, and V8 does not hash
    // such long strings when they are map keys.
    const name = `compare ${digest("sha256", `${hash} ${password}`)}`;
    return (await this.#run({ kind: "compare", password, hash }, name, isWanted)).isSame ?? false;
  }

  /** Terminates the threads and rejects all pending requests. */
  async stop(): Promise<void> {
    const workers = [...this.#runningJobs.keys(), ...this.#idleWorkers.splice(0)];
    const unfinished = [...this.#runningJobs.values(), ...this.#queuedJobs.values()];
    this.#runningJobs.clear();
    this.#queuedJobs.clear();
    for (const pending of unfinished) this.#fail(pending, new DomainError("stopped"));
    await Promise.all(workers.map((worker) => worker.terminate()));
  }

  #run(job: HashingJob, name: string, isWanted: () => boolean): Promise<HashingResult> {
    if (this.#waiterCount >= MAX_WAITERS) return Promise.reject(new DomainError("too-many-requests"));
    this.#waiterCount++;
    return new Promise((resolve, reject) => {
      const waiter = { isWanted, resolve, reject };
      const existing =
        this.#queuedJobs.get(name) ?? [...this.#runningJobs.values()].find((running) => running.name === name);
      if (existing) existing.waiters.push(waiter);
      else this.#queuedJobs.set(name, { job, name, waiters: [waiter] });
      this.#dispatch();
    });
  }

  #dispatch(): void {
    for (const pending of this.#queuedJobs.values()) {
      if (this.#runningJobs.size >= MAX_THREADS) return;
      this.#queuedJobs.delete(pending.name);
      this.#rejectCanceledWaiters(pending);
      if (pending.waiters.length === 0) continue;
      const worker = this.#idleWorkers.pop() ?? this.#startWorker();
      this.#runningJobs.set(worker, pending);
      worker.postMessage(pending.job, []);
      this.#monitorJob(worker, pending, performance.now());
    }
  }

  /** Terminates a worker if no caller waits for its job anymore, or if the job blocks other jobs for too long. */
  #monitorJob(worker: Worker, running: PendingJob, startMs: number): void {
    const check = (): void => {
      if (this.#runningJobs.get(worker) !== running) return;
      this.#rejectCanceledWaiters(running);
      const hasRunTooLong = this.#queuedJobs.size > 0 && performance.now() - startMs >= MAX_RUN_MS;
      if (running.waiters.length > 0 && !hasRunTooLong) {
        this.#monitorJob(worker, running, startMs);
        return;
      }
      this.#runningJobs.delete(worker);
      void worker.terminate();
      this.#fail(running, new DomainError("too-many-requests"));
      this.#dispatch();
    };
    after(POLL_INTERVAL_MS, check, { keepsAlive: false });
  }

  #startWorker(): Worker {
    const worker = startWorker("password-hasher-worker");
    worker.unref();
    worker.on("message", (result: HashingResult) => {
      const finishedJob = this.#runningJobs.get(worker);
      // The result was already in flight when the worker was terminated.
      if (!finishedJob) return;
      this.#runningJobs.delete(worker);
      this.#idleWorkers.push(worker);
      this.#rejectCanceledWaiters(finishedJob);
      this.#waiterCount -= finishedJob.waiters.length;
      for (const { resolve } of finishedJob.waiters) resolve(result);
      this.#dispatch();
    });
    worker.on("error", (error) => {
      const failedJob = this.#runningJobs.get(worker);
      this.#runningJobs.delete(worker);
      if (failedJob) this.#fail(failedJob, error as Error);
      this.#dispatch();
    });
    return worker;
  }

  #rejectCanceledWaiters(pending: PendingJob): void {
    const { wanted = [], unwanted = [] } = Object.groupBy(pending.waiters, ({ isWanted }) =>
      isWanted() ? "wanted" : "unwanted",
    );
    pending.waiters = wanted;
    this.#waiterCount -= unwanted.length;
    for (const { reject } of unwanted) reject(new DomainError("canceled"));
  }

  #fail({ waiters }: PendingJob, error: Error): void {
    this.#waiterCount -= waiters.length;
    for (const { reject } of waiters) reject(error);
  }
}
