import { atEnd } from "../harness/lifetime.ts";
import { tempFolder } from "../harness/temp-folder.ts";
import { assertNoInternalError, Cluster, ClusterMember, freeAddresses, type ClusterOptions } from "./cluster.ts";
import { etcdBinary } from "./etcd-binaries.ts";
import { serverBinary } from "./server-binary.ts";

/** Starts a cluster that runs until the end of the test or fixture, and waits until its members are ready. */
export async function startCluster(options: ClusterOptions): Promise<Cluster> {
  const cluster = await createCluster(options);
  await cluster.start();
  return cluster;
}

/** Like `startCluster`, but leaves the start to the caller. */
export async function createCluster(options: ClusterOptions): Promise<Cluster> {
  const cluster = await Cluster.create(options);
  atEnd(() => cluster.destroy());
  return cluster;
}

/**
 * Starts a sole member named `default` on a data directory, and waits until it is ready. It runs until the end of the
 * test or fixture. Its peer port uses TLS if any flag starts with `--peer-`.
 */
export async function startServer(
  server: readonly string[],
  dataDir: string,
  flags: readonly string[] = [],
): Promise<ClusterMember> {
  const member = await createServer(server, dataDir, flags);
  member.start();
  await member.ready();
  return member;
}

/** Like `startServer`, but leaves the start to the caller. */
export async function createServer(
  server: readonly string[],
  dataDir: string,
  flags: readonly string[] = [],
): Promise<ClusterMember> {
  const addresses = await freeAddresses("default", { hasPeerTls: flags.some((flag) => flag.startsWith("--peer-")) });
  const member = ClusterMember.withEtcdFlags({ ...addresses, folder: tempFolder(), dataDir, server, flags });
  atEnd(async () => {
    await member.discard();
    assertNoInternalError([member]);
  });
  return member;
}

/** Calls `startServer` with real etcd 3.6. */
export function startEtcd(dataDir: string, ...flags: readonly string[]): Promise<ClusterMember> {
  return startServer([etcdBinary("etcd")], dataDir, flags);
}

/** Calls `startServer` with Kvorum from source, in etcd 3.6 compatibility mode. */
export function startKvorum(dataDir: string, ...flags: readonly string[]): Promise<ClusterMember> {
  return startServer(serverBinary("source").command, dataDir, flags);
}
