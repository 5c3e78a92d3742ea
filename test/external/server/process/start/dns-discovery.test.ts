import { expect, test } from "vitest";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { startAll, type ClusterMember } from "#/test/support/members/cluster.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { NameServer } from "#/test/support/network/name-server.ts";
import { createDiscoveryMember, type DiscoveryMemberOptions } from "#/test/support/members/discovery-member.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const DOMAIN = "kvorum.test";
const SRV_FLAGS = [`--discovery-srv=${DOMAIN}`];

interface DnsClusterOptions {
  readonly servers: readonly DiscoveryMemberOptions["server"][];
  readonly service?: string;
  readonly scheme?: "http" | "https";
  readonly flags?: readonly string[];
  readonly wrapper?: readonly string[];
}

/**
 * Starts a DNS server with records for the members' peer URLs, and creates members that find each other only through
 * its domain.
 */
async function createDnsMembers({
  servers,
  service = "etcd-server",
  scheme = "http",
  flags = SRV_FLAGS,
  wrapper = [],
}: DnsClusterOptions) {
  const ports = await freePorts(servers.length);
  const targets = ports.map((port, i) => ({ host: `m${String(i)}.${DOMAIN}`, port }));
  const dns = await NameServer.start({
    srv: { [`_${service}._tcp.${DOMAIN}`]: targets },
    a: Object.fromEntries(targets.map(({ host }) => [host, "127.0.0.1"])),
  });
  const members: ClusterMember[] = [];
  for (const [i, { host, port }] of targets.entries()) {
    const urls = [
      `--listen-peer-urls=${scheme}://127.0.0.1:${String(port)}`,
      `--initial-advertise-peer-urls=${scheme}://${host}:${String(port)}`,
    ];
    members.push(
      await createDiscoveryMember({
        server: servers[i]!,
        name: `m${String(i)}`,
        flags: [...urls, ...flags],
        wrapper: [...dns.wrapper, ...wrapper],
      }),
    );
  }
  return { members, srvTargets: targets, dns: dns.server };
}

/** Checks that every member lists all members with the peer URLs from DNS, and that they form one cluster. */
function expectOneCluster(members: readonly ClusterMember[], peerUrls: readonly string[]): void {
  for (const member of members) {
    const lines = member.etcdctl("member", "list").trim().split("\n");
    expect(lines.map((line) => line.split(", ").slice(2, 4).join("=")).toSorted()).toEqual(
      peerUrls.map((url, i) => `m${String(i)}=${url}`),
    );
  }
  members.at(-1)!.etcdctl("put", "key", "value");
  expect(members[0]!.etcdctl("get", "key", "--print-value-only")).toBe("value\n");
}

test.each([
  { servers: ["source", "source", "source"] },
  { servers: ["etcd", "source", "etcd"] },
  {
    servers: ["source", "etcd"],
    service: "etcd-server-blue",
    flags: [...SRV_FLAGS, "--discovery-srv-name=blue"],
  },
] satisfies readonly DnsClusterOptions[])(
  "members ($servers) bootstrap a cluster from DNS SRV records",
  async (options) => {
    const { members, srvTargets: targets, dns } = await createDnsMembers(options);
    await startAll(members);
    const urls = targets.map(({ host, port }) => `http://${host}:${String(port)}`);
    expectOneCluster(members, urls);
    expect(dns.questions).toContain(`33 _${options.service ?? "etcd-server"}._tcp.${DOMAIN}`);

    // After a restart, the members read the membership from their logs and send no SRV queries.
    for (const member of members) await member.stop();
    const previousQueryCount = dns.questions.length;
    await startAll(members);
    expectOneCluster(members, urls);
    expect(dns.questions.slice(previousQueryCount).filter((query) => query.startsWith("33 "))).toEqual([]);
  },
);

test("members discovered through DNS with https verify each other's certificates against the domain", async () => {
  const folder = tempFolder();
  const ca = await TestCA.make(folder, "machine");
  // The certificate lists only the domain, not the host names.
  const { certFile, keyFile } = await ca.issue("peers", [DOMAIN]);
  const trustWrapper = ["env", `SSL_CERT_FILE=${ca.caFile}`];
  const { members, srvTargets: targets } = await createDnsMembers({
    servers: ["source", "etcd"],
    service: "etcd-server-ssl",
    scheme: "https",
    flags: [...SRV_FLAGS, `--peer-cert-file=${certFile}`, `--peer-key-file=${keyFile}`],
    wrapper: trustWrapper,
  });
  await startAll(members);
  expectOneCluster(
    members,
    targets.map(({ host, port }) => `https://${host}:${String(port)}`),
  );
});

test.each(["source", "etcd"] as const)("%s exits with an error if DNS does not list the member", async (server) => {
  const { wrapper } = await NameServer.start({
    srv: { [`_etcd-server._tcp.${DOMAIN}`]: [{ host: `other.${DOMAIN}`, port: 1 }] },
    a: { [`other.${DOMAIN}`]: "127.0.0.1" },
  });
  const flags = ["--initial-advertise-peer-urls=http://127.0.0.1:4242", ...SRV_FLAGS];
  const unlistedMember = await createDiscoveryMember({ server, name: "stranger", flags, wrapper });
  unlistedMember.start();
  await unlistedMember.ended();
  expect(unlistedMember.exit).toBe(1);
  expect(unlistedMember.lastLog()).toMatch(/cannot find local etcd member \\"stranger\\" in SRV records/);

  const wrongDomainMember = await createDiscoveryMember({
    server,
    name: "lost",
    flags: [flags[0]!, "--discovery-srv=nowhere.test"],
    wrapper,
  });
  wrongDomainMember.start();
  await wrongDomainMember.ended();
  expect(wrongDomainMember.exit).toBe(1);
  expect(wrongDomainMember.lastLog()).toMatch(/error querying DNS SRV records for _etcd-server/);
});
