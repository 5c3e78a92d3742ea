import { ExplainedError } from "../base/explained-error.ts";
import { cgroupFreeTasks } from "./cgroup-limits.ts";
import { dataBytesMax, userFreeTasks } from "./process-limits.ts";

/** libuv's default. */
const MIN_POOL_THREADS = 4;
/** One each for LevelDB, JSON, reads and the policy file, and up to four for passwords. */
const LATER_THREADS = 8;
/** Enough for Node's own threads, a full pool and the later ones. */
const AMPLE_THREADS = 64;
/** V8 maps 512 MiB for the main thread's code and 64 for each worker's, and every thread has a stack of 8 MiB. */
const MIN_DATA_MIB = 1536;

/**
 * Shrinks libuv's thread pool to what the host's limit on tasks leaves. Call it before the first asynchronous file
 * operation, which starts the pool, or aborts without a message.
 */
export function fitThreadPool(): void {
  const free = freeThreads();
  const threads = Math.max(free - LATER_THREADS, Math.min(free, MIN_POOL_THREADS));
  if (threads < Number(process.env["UV_THREADPOOL_SIZE"])) process.env["UV_THREADPOOL_SIZE"] = String(threads);
}

/** Throws unless a member can start all its further threads. A login could otherwise fail days after the start. */
export function requireThreads(ioThreads: number): void {
  if (dataBytesMax() < MIN_DATA_MIB * 2 ** 20)
    throw new ExplainedError(
      `LimitDATA (ulimit -d) is below ${String(MIN_DATA_MIB)} MiB, which Node.js maps for its threads: remove it, ` +
        "and limit the memory with MemoryMax or the container's limit",
    );
  if (freeThreads() >= LATER_THREADS + ioThreads) return;
  throw new ExplainedError(
    "this host's limit on tasks leaves too few threads for a member: raise TasksMax, the container's PID limit or " +
      `LimitNPROC (ulimit -u), so that the member may have ${String(AMPLE_THREADS + ioThreads)}`,
  );
}

function freeThreads(): number {
  return Math.min(cgroupFreeTasks(), userFreeTasks());
}
