import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { etcdBinary, run } from "#/test/support/members/etcd-binaries.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { createDiscoveryMember, type DiscoveryMemberOptions } from "#/test/support/members/discovery-member.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const TOKEN = "8A591FAB";

test.each(["source", "etcd"] as const)(
  "%s accepts server-name in the config file, but still verifies the discovery service's certificate against its host",
  async (server) => {
    const ca = await TestCA.make(tempFolder(), "authority");
    const cacert = ca.caFile;
    const nameOnlyRegistry = await startRegistry(await ca.issue("name", ["registry.test"]));
    const addressOnlyRegistry = await startRegistry(await ca.issue("place", ["127.0.0.1"]));
    for (const registry of [nameOnlyRegistry, addressOnlyRegistry])
      etcdctl(registry, "put", `/_etcd/registry/${TOKEN}/_config/size`, "1");

    const failingMember = await memberFromConfigFile({
      server,
      registry: nameOnlyRegistry,
      cacert,
      serverName: "registry.test",
    });
    failingMember.start();
    await failingMember.logged("retry connecting to discovery service");
    await failingMember.kill();
    const workingMember = await memberFromConfigFile({
      server,
      registry: addressOnlyRegistry,
      cacert,
      serverName: "registry.test",
    });
    workingMember.start();
    await workingMember.ready();
    await workingMember.kill();
    const members = etcdctl(
      addressOnlyRegistry,
      "get",
      `/_etcd/registry/${TOKEN}/members`,
      "--prefix",
      "--print-value-only",
    );
    expect(members.trim()).toMatch(/^found=http:\/\/127\.0\.0\.1:\d+$/);
  },
);

function etcdctl(endpoint: string, ...args: string[]): string {
  return run(etcdBinary("etcdctl"), ["--endpoints", endpoint, "--insecure-skip-tls-verify", ...args]);
}

async function startRegistry({ certFile, keyFile }: { certFile: string; keyFile: string }): Promise<string> {
  const [port = 0] = await freePorts(1);
  const url = `https://127.0.0.1:${String(port)}`;
  const flags = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`];
  const certificate = [`--cert-file=${certFile}`, `--key-file=${keyFile}`];
  await startCluster({ binary: serverBinary("etcd"), size: 1, flags: [...flags, ...certificate] });
  return url;
}

interface Settings {
  readonly server: DiscoveryMemberOptions["server"];
  readonly registry: string;
  readonly cacert: string;
  readonly serverName: string;
}

/** Creates a member that is configured by a file. With a config file, the server ignores all other flags. */
async function memberFromConfigFile({ server, registry, cacert, serverName }: Settings) {
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${String(port)}`);
  const file = join(tempFolder(), "etcd.yml");
  writeFileSync(
    file,
    `
name: found
data-dir: ${tempFolder()}
listen-client-urls: ${client}
advertise-client-urls: ${client}
listen-peer-urls: ${peer}
initial-advertise-peer-urls: ${peer}
discovery-config:
  token: ${TOKEN}
  client:
    endpoints: [${registry}]
    request-timeout: 1000000000
    dial-timeout: 1000000000
    keepalive-time: 2000000000
    keepalive-timeout: 6000000000
    secure: {cacert: ${cacert}, server-name: ${serverName}}
`,
  );
  return createDiscoveryMember({ server, name: "found", flags: [`--config-file=${file}`] });
}
