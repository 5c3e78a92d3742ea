import { rmSync } from "node:fs";
import { Cluster } from "../../support/cluster.ts";
import { MemoryCgroup } from "../../support/memory-cgroup.ts";
import { serverBinary, type ServerBinary } from "../../support/server-binary.ts";

/** A server that the benchmark compares with others, together with its extra flags. It is one column of the report. */
export interface Contender {
  readonly label: string;
  readonly binary: ServerBinary;
  readonly flags: readonly string[];
  /** The memory limit for each of the server's processes. */
  readonly memoryLimitMib: number | undefined;
}

/** The folders to remove if the run is interrupted. The exit handler of `Cluster` has killed the members by then. */
const folders = new Set<string>();
process.on("exit", () => {
  for (const folder of folders) rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

/**
 * Parses a server's name or path, followed by its flags. The name or path ends at the first flag, so a path may contain
 * spaces.
 */
export function parseContender(label: string, text: string, memoryLimitMib?: number): Contender {
  const [name = ""] = text.trim().split(/ +(?=--)/);
  const flags = text.trim().slice(name.length).split(" ").filter(Boolean);
  // If this machine cannot set the memory limit, fail before anything is measured.
  if (memoryLimitMib !== undefined) new MemoryCgroup(memoryLimitMib)[Symbol.dispose]();
  return { label, binary: serverBinary(name), flags, memoryLimitMib };
}

/** Starts a cluster that is removed with `cleanUp`, or when this process exits. */
export async function startCluster(
  server: Contender,
  layout: { readonly size: number; readonly quotaBytes: number; readonly wrapper?: readonly string[] },
  cleanUp: AsyncDisposableStack,
): Promise<Cluster> {
  const cgroups = cleanUp.use(new DisposableStack());
  const cluster = await Cluster.create({
    binary: server.binary,
    size: layout.size,
    flags: [`--quota-backend-bytes=${String(layout.quotaBytes)}`, ...server.flags],
    wrapper: () => [...limitWrapper(server, cgroups), ...(layout.wrapper ?? [])],
  });
  folders.add(cluster.folder);
  cleanUp.defer(() => cluster.destroy());
  await cluster.start();
  return cluster;
}

/** Returns the command prefix that applies the server's memory limit, if it has one. */
export function limitWrapper({ memoryLimitMib }: Contender, cleanUp: DisposableStack): readonly string[] {
  return memoryLimitMib === undefined ? [] : cleanUp.use(new MemoryCgroup(memoryLimitMib)).wrapper;
}
