import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Cluster, type ClusterOptions } from "#/test/support/members/cluster.ts";
import { MemoryCgroup } from "#/test/support/processes/memory-cgroup.ts";
import { serverBinary, type ServerBinary } from "#/test/support/members/server-binary.ts";

/** A server that the benchmark compares with others, together with its extra flags. It is one column of the report. */
export interface Contender {
  readonly label: string;
  readonly binary: ServerBinary;
  readonly flags: readonly string[];
  /** The memory limit for each of the server's processes. */
  readonly memoryLimitMib: number | undefined;
  /** Whether the server is an earlier commit or another reference, which Kvorum is compared with and which has no targets. */
  readonly isReference?: boolean;
}

/** The label of the server that --server selects. */
export const KVORUM = "Kvorum";
/** The label of the baseline. */
export const ETCD = "etcd";

/** The folders to remove if the run is interrupted. The exit handler of `Cluster` has killed the members by then. */
const folders = new Set<string>();
process.on("exit", () => {
  for (const folder of folders) rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

/** Removes a folder when this process exits. Returns a function that cancels the removal. */
export function removeOnExit(folder: string): () => void {
  folders.add(folder);
  return () => void folders.delete(folder);
}

/** Splits a server's name or path from its flags. It ends at the first flag, so a path may contain spaces. */
export function splitFlags(text: string): { readonly name: string; readonly flags: readonly string[] } {
  const [name = ""] = text.trim().split(/ +(?=--)/);
  return { name, flags: text.trim().slice(name.length).split(" ").filter(Boolean) };
}

/** Parses a server's name or path, followed by its flags. */
export function parseContender(label: string, text: string, memoryLimitMib?: number): Contender {
  const { name, flags } = splitFlags(text);
  // If this machine cannot set the memory limit, fail before anything is measured.
  if (memoryLimitMib !== undefined) new MemoryCgroup(memoryLimitMib)[Symbol.dispose]();
  return { label, binary: serverBinary(name), flags, memoryLimitMib };
}

/** Returns etcd 3.7, which is the baseline of the comparisons. */
export function etcdContender(flags = ""): Contender {
  return parseContender(ETCD, `etcd-3.7 ${flags}`);
}

export interface Layout extends Pick<ClusterOptions, "size" | "tls" | "advertisedPeerPort"> {
  readonly quotaBytes: number;
  readonly wrapper?: readonly string[];
  /** Further flags for the first start of each member. */
  readonly memberFlags?: readonly (readonly string[])[];
}

/** Starts a cluster that is removed with `cleanUp`, or when this process exits. */
export async function startCluster(
  server: Contender,
  { quotaBytes, wrapper = [], memberFlags = [], ...layout }: Layout,
  cleanUp: AsyncDisposableStack,
): Promise<Cluster> {
  const cgroups = cleanUp.use(new DisposableStack());
  const cluster = await Cluster.create({
    ...layout,
    binary: server.binary,
    flags: [
      `--quota-backend-bytes=${String(quotaBytes)}`,
      ...(layout.tls ? separateHttpPortFlags(server.binary) : []),
      ...server.flags,
    ],
    wrapper: () => [...limitWrapper(server, cgroups), ...wrapper],
  });
  folders.add(cluster.folder);
  cleanUp.defer(() => cluster.destroy());
  for (const [index, flags] of memberFlags.entries()) cluster.member(index).start(...flags);
  await cluster.start();
  return cluster;
}

/** Creates a temporary folder that is removed with `cleanUp`, or when this process exits. */
export function scratchFolder(cleanUp: AsyncDisposableStack): string {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-bench-"));
  folders.add(folder);
  cleanUp.defer(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Returns the command prefix that applies the server's memory limit, if it has one. */
function limitWrapper({ memoryLimitMib }: Contender, cleanUp: DisposableStack): readonly string[] {
  return memoryLimitMib === undefined ? [] : cleanUp.use(new MemoryCgroup(memoryLimitMib)).wrapper;
}

/** Returns the flags that give etcd's HTTP API another port. Under TLS, etcd then serves gRPC much faster. */
function separateHttpPortFlags({ isKvorum }: ServerBinary): readonly string[] {
  return isKvorum ? [] : ["--listen-client-http-urls=https://127.0.0.1:0"];
}
