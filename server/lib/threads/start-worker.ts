import { readFileSync, realpathSync } from "node:fs";
import { Worker, type WorkerOptions } from "node:worker_threads";

/** The source of each worker thread. The build bundles each one into a single file of that name, beside the executables. */
export const WORKERS = {
  "decode-policy-worker": "server/process/policy-file/decode-policy-worker",
  "hash-thread-worker": "server/cli/etcdutl/hash-thread-worker",
  "io-thread-worker": "server/process/io-threads/io-thread-worker",
  "json-thread-worker": "server/api/gateway/json-thread-worker",
  "password-hasher-worker": "server/security/credentials/password-hasher-worker",
  "read-thread-worker": "server/storage/store/read-thread-worker",
} as const;

type WorkerName = keyof typeof WORKERS;

/** The address space for a worker's compiled code. V8's default counts against LimitDATA with hundreds of MiB. */
const CODE_RANGE_MIB = 32;
const IS_BUILT = !import.meta.url.endsWith(".ts");
const bundles = new Map<WorkerName, Buffer>();

/** Starts a worker thread, from its source in the repository and from its bundle in the build. */
export function startWorker(name: WorkerName, options?: WorkerOptions): Worker {
  leaveRemovedDirectory();
  const limited = { ...options, resourceLimits: { codeRangeSizeMb: CODE_RANGE_MIB, ...options?.resourceLimits } };
  if (!IS_BUILT) return new Worker(new URL(`../../../${WORKERS[name]}.ts`, import.meta.url), limited);
  return new Worker((bundles.get(name) ?? readBundle(name)).toString(), { ...limited, eval: true });
}

/** Reads the code of all workers now. An upgrade may remove or replace the files before a worker is first needed. */
export function loadWorkers(): void {
  if (IS_BUILT) for (const name of Object.keys(WORKERS) as WorkerName[]) bundles.set(name, readBundle(name));
}

function readBundle(name: WorkerName): Buffer {
  return readFileSync(new URL(`./${name}.js`, import.meta.url));
}

/** Node cannot start a worker in a working directory that has been removed. The data's paths are absolute by now. */
function leaveRemovedDirectory(): void {
  try {
    realpathSync.native(".");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") process.chdir("/");
  }
}
