import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Cluster, ClusterMember } from "#/test/support/members/cluster.ts";
import { run, etcdBinary } from "#/test/support/members/etcd-binaries.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startEtcd, startKvorum, createCluster, startCluster } from "#/test/support/members/start-members.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startProcess } from "#/test/support/processes/start-process.ts";

const TOKEN = "8A591FAB";

/**
 * Creates members that find each other only through the registry, which is the cluster that serves as the discovery
 * service. The discovery flags come after the test cluster's default flags and override them.
 */
function createDiscoveryCluster(registry: ClusterMember, server: "source" | "etcd", size: number): Promise<Cluster> {
  const flags = ["--initial-cluster=", `--discovery-token=${TOKEN}`, `--discovery-endpoints=${registry.clientUrl}`];
  return createCluster({ binary: serverBinary(server), size, flags });
}

function registeredMembers(registry: ClusterMember): readonly string[] {
  const lines = registry.etcdctl("get", `/_etcd/registry/${TOKEN}/members`, "--prefix", "--print-value-only");
  return lines.trim().split("\n").toSorted();
}

test.each(["source", "etcd"] as const)(
  "three members (%s) discover each other through a discovery service that runs the other implementation",
  async (server) => {
    const folder = tempFolder();
    const registry = await (server === "etcd" ? startKvorum(folder) : startEtcd(folder));
    registry.etcdctl("put", `/_etcd/registry/${TOKEN}/_config/size`, "3");
    const cluster = await createDiscoveryCluster(registry, server, 3);
    await cluster.start();
    const etcdctl = (...args: string[]): string =>
      run(etcdBinary("etcdctl"), ["--endpoints", cluster.endpointsFlag, ...args]);
    expect(etcdctl("member", "list").trim().split("\n")).toHaveLength(3);
    etcdctl("put", "key", "value");
    expect(etcdctl("get", "key", "--print-value-only")).toBe("value\n");
    expect(registeredMembers(registry)).toEqual(
      cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).toSorted(),
    );

    // A fourth member exits and logs that the cluster is full.
    const extraMember = (await createDiscoveryCluster(registry, server, 1)).member(0);
    extraMember.start();
    await extraMember.ended();
    expect(extraMember.exit).toBe(1);
    expect(extraMember.lastLog()).toContain("discovery: cluster is full");
  },
);

test("Kvorum and etcd members register under the same key", async () => {
  const keys: string[] = [];
  for (const server of ["source", "etcd"] as const) {
    const registry = await startEtcd(tempFolder());
    registry.etcdctl("put", `/_etcd/registry/${TOKEN}/_config/size`, "1");
    const flags = ["--initial-advertise-peer-urls=http://127.0.0.1:4242", "--initial-cluster="];
    const discoveryFlags = [`--discovery-token=${TOKEN}`, `--discovery-endpoints=${registry.clientUrl}`];
    await startCluster({ binary: serverBinary(server), size: 1, flags: [...flags, ...discoveryFlags] });
    keys.push(registry.etcdctl("get", `/_etcd/registry/${TOKEN}/members`, "--prefix"));
  }
  expect(keys[0]).toBe(keys[1]);
});

test("Kvorum and etcd read the same discovery settings from a config file and register under the same key", async () => {
  const keys: string[] = [];
  for (const server of ["source", "etcd"] as const) {
    const registry = await startEtcd(tempFolder());
    registry.etcdctl("put", `/_etcd/registry/${TOKEN}/_config/size`, "1");
    for (const command of ["user add root:secret", "role add root", "user grant-role root root", "auth enable"]) {
      registry.etcdctl(...command.split(" "));
    }
    const [client = 0, peer = 0] = await freePorts(2);
    const file = join(tempFolder(), "etcd.yml");
    writeFileSync(file, configurationFile({ client, peer, registry: registry.clientUrl }));
    const member = startProcess([...serverBinary(server).command, "--config-file", file]);
    await member.logged("ready to serve client requests");
    await expect.poll(async () => (await fetch(`http://127.0.0.1:${String(client)}/health`)).ok).toBe(true);
    keys.push(registry.etcdctl("--user=root:secret", "get", `/_etcd/registry/${TOKEN}/members`, "--prefix"));
  }
  expect(keys[0]).toContain("found=http://127.0.0.1:4242");
  expect(keys[0]).toBe(keys[1]);
});

function configurationFile(settings: {
  readonly client: number;
  readonly peer: number;
  readonly registry: string;
}): string {
  return `
name: found
data-dir: ${tempFolder()}
listen-client-urls: http://127.0.0.1:${String(settings.client)}
advertise-client-urls: http://127.0.0.1:${String(settings.client)}
listen-peer-urls: http://127.0.0.1:${String(settings.peer)}
initial-advertise-peer-urls: http://127.0.0.1:4242
discovery-config:
  token: ${TOKEN}
  client:
    endpoints: [${settings.registry}]
    request-timeout: 5000000000
    dial-timeout: 2000000000
    keepalive-time: 2000000000
    keepalive-timeout: 6000000000
    max-request-bytes: 2097152
    secure: {insecure-transport: true}
    auth: {username: root, password: secret}
`;
}
