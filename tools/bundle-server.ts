import { join } from "node:path";
import { rolldown } from "rolldown";

/** What runs, by the name of its file: the executables, and the threads that they start from beside themselves. */
const ENTRIES = {
  etcd: "cli/etcd-main",
  etcdutl: "cli/etcdutl-main",
  kvorum: "cli/kvorum-main",
  "json-thread-worker": "gateway/json-thread-worker",
  "password-hasher-worker": "host/password-hasher-worker",
  "log-thread-worker": "main/log-thread-worker",
  "connection-thread-worker": "main/connection-thread-worker",
} as const;

/** Packages that stay where they are: they load native code or files beside their own, or few starts need them. */
const EXTERNAL = /^(leveldown|@grpc\/grpc-js|@peculiar\/x509|reflect-metadata)(\/|$)/;

/**
 * Puts the compiled server into few files, in `lib` of the folder: where 800 modules are read one by one, a start takes half as long
 * again, and the member 14 MiB more.
 */
export async function bundleServer(folder: string): Promise<void> {
  const input = Object.fromEntries(
    Object.entries(ENTRIES).map(([name, module]) => [name, join(folder, "server", `${module}.js`)]),
  );
  const bundle = await rolldown({ input, platform: "node", external: EXTERNAL, logLevel: "warn" });
  await bundle.write({ dir: join(folder, "lib"), format: "esm", sourcemap: true, chunkFileNames: "[name]-[hash].js" });
  await bundle.close();
}
