import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { peerServerName, withServerName } from "#/server/process/listeners/peer-server-name.ts";
import { parseInitialCluster } from "#/server/process/config/cluster/initial-cluster.ts";
import { clientTls } from "#/server/security/tls/tls-files.ts";
import { PeerClient } from "#/server/consensus/transport/peer-client.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { loadValid } from "../config/load.ts";

const DNS = "--discovery-srv example.org";

test.each([
  ["is the discovery domain for TLS peers with a public CA", DNS, "a=https://a:1,b=http://b:1", "example.org"],
  ["is unset without TLS", DNS, "a=http://a:1", undefined],
  [
    "is unset if the cluster has its own CA",
    `${DNS} --peer-cert-file c --peer-key-file k --peer-trusted-ca-file t`,
    "a=https://a:1",
    undefined,
  ],
  [
    "is unset if the flags list the members",
    "--initial-cluster default=http://localhost:2380",
    "a=https://a:1",
    undefined,
  ],
])("the server name that peer certificates must have %s", (_, flags, members, expected) => {
  const initialCluster = parseInitialCluster(members);
  if (!initialCluster.ok) throw new Error(initialCluster.reason);
  expect(peerServerName({ ...loadValid(flags), initialCluster: initialCluster.value })).toBe(expected);
});

test("a peer's certificate must name the domain if one is set, and the peer's host otherwise", async () => {
  const ca = await TestCA.make(tempFolder(), "authority");
  const tlsFiles = { certFile: undefined, keyFile: undefined, trustedCaFile: ca.caFile };
  const call = async (hosts: readonly string[], domain: string | undefined): Promise<number> => {
    const { certFile, keyFile } = await ca.issue("member", hosts);
    const server = createServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) }, (_, response) => {
      response.end();
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    onTestFinished(() => void server.close());
    const tls = withServerName(clientTls(tlsFiles, silentLogger), domain);
    const client = new PeerClient({ tls, clock: new ManualClock(), dialTimeoutMs: 1000 });
    onTestFinished(() => {
      client.close();
    });
    const url = `https://127.0.0.1:${String((server.address() as AddressInfo).port)}`;
    return (await client.call({ method: "GET", url, path: "/", headers: {}, timeoutMs: 1000 })).status;
  };
  expect(await call(["example.org"], "example.org")).toBe(200);
  expect(await call(["127.0.0.1"], undefined)).toBe(200);
  await expect(call(["127.0.0.1"], "example.org")).rejects.toThrow("example.org");
  await expect(call(["example.org"], undefined)).rejects.toThrow("127.0.0.1");
});
