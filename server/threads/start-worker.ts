import { Worker, type WorkerOptions } from "node:worker_threads";

/** The source of each worker thread. The build bundles each one under its name, beside the executables. */
export const WORKERS = {
  "decode-policy-worker": "server/main/policy/decode-policy-worker",
  "hash-thread-worker": "server/cli/etcdutl/hash-thread-worker",
  "io-thread-worker": "server/main/io-threads/io-thread-worker",
  "json-thread-worker": "server/gateway/json-thread-worker",
  "password-hasher-worker": "server/host/credentials/password-hasher-worker",
  "read-thread-worker": "server/host/store/read-thread-worker",
} as const;

/** Starts a worker thread, from its source in the repository and from its bundle in the build. */
export function startWorker(name: keyof typeof WORKERS, options?: WorkerOptions): Worker {
  const path = import.meta.url.endsWith(".ts") ? `../../${WORKERS[name]}.ts` : `./${name}.js`;
  return new Worker(new URL(path, import.meta.url), options);
}
