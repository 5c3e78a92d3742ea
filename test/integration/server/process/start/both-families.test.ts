import { readFileSync, writeFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { createCluster } from "#/test/support/members/start-members.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";

const HAS_IPV6 = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === "::1"));
/** On a machine without IPv6, the test shows that 0.0.0.0 still serves IPv4. */
const HOSTS = HAS_IPV6 ? ["127.0.0.1", "[::1]"] : ["127.0.0.1"];

test("0.0.0.0 serves IPv6 too, unless another URL has its port, and IPv4 callers keep their form", async () => {
  const cluster = await createCluster({ binary: serverBinary("kvorum"), size: 1 });
  const member = cluster.member(0);
  const [client, peer] = [member.clientUrl, member.peerUrl].map((url) => new URL(url).port);
  const [metrics, split] = await freePorts(2);
  const [policy, audit] = ["policy", "audit"].map((name) => join(tempFolder(), name));
  writeFileSync(policy, "audit: { rules: [{ operations: [Read] }] }");
  member.start(
    `--listen-client-urls=http://0.0.0.0:${client},http://0.0.0.0:${split}${HAS_IPV6 ? `,http://[::1]:${split}` : ""}`,
    `--listen-peer-urls=http://0.0.0.0:${peer}`,
    `--listen-metrics-urls=http://0.0.0.0:${metrics}`,
    `--policy-file=${policy}`,
    `--audit-log-file=${audit}`,
  );
  await member.ready();
  for (const host of HOSTS) {
    for (const target of [`${client}/version`, `${split}/version`, `${peer}/version`, `${metrics}/health`])
      expect((await fetch(`http://${host}:${target}`)).status).toBe(200);
  }
  await fetch(`${member.clientUrl}/v3/kv/range`, { method: "POST", body: '{"key":"YQ=="}' });
  await expect.poll(() => readFileSync(audit, "utf8")).toContain('"address":"127.0.0.1:');
});
