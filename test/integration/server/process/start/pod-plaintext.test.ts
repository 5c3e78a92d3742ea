import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { ManualOperator } from "#/test/support/operator/manual-operator.ts";
import { kvorumCommand, Pod } from "#/test/support/operator/pod.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";

const NAMES = ["x-0", "x-1"];

async function writeCertificates(): Promise<string> {
  const folder = tempFolder();
  const ca = await TestCA.make(folder, "authority");
  const { certFile, keyFile } = await ca.issue(
    "member",
    NAMES.map((name) => `${name}.x-peers.pods.test`),
  );
  for (const [name, file] of Object.entries({ "ca.crt": ca.caFile, "tls.crt": certFile, "tls.key": keyFile }))
    copyFileSync(file, join(folder, name));
  return folder;
}

function plainStatus({ server }: Pod, path: string): Promise<number | "closed"> {
  return fetch(`${server.listenPeerUrl}${path}`).then(
    ({ status }) => status,
    () => "closed",
  );
}

test("with optional TLS, the peer port accepts plaintext only while another member has no TLS", async () => {
  const pods: Pod[] = [];
  onTestFinished(async () => void (await Promise.all(pods.map((pod) => pod.server.kill()))));
  const operator = new ManualOperator("uid", () => pods);
  const { publicKey } = operator.signer;
  const cluster = { clusterUid: "uid", publicKey, folder: tempFolder(), command: kvorumCommand("source") };
  for (const name of NAMES) {
    const pod = await (await Pod.create(cluster, name, name)).start();
    await (pods.length === 0 ? operator.offer(pod, operator.newPermit(pod)) : operator.join(pod));
    pods.push(pod);
  }
  const tlsFolder = await writeCertificates();
  /** A write needs both members, so it proves that they reach each other. */
  const restart = async (ordinal: number, mode: "off" | "optional"): Promise<void> => {
    await pods[ordinal]!.server.kill();
    const podFlags = [`--tls=${mode}`, `--tls-folder=${tlsFolder}`];
    const { server } = (pods[ordinal] = pods[ordinal]!.recreated({ cluster: { ...cluster, podFlags } }));
    server.start();
    await waitUntil("a write succeeds", () => server.client.put("key", mode));
  };
  const probes = () => Promise.all(pods.map((pod) => plainStatus(pod, "/raft/probing")));

  await restart(0, "optional");
  expect(await probes()).toEqual([200, 200]);
  await restart(1, "optional");
  await expect.poll(probes, { timeout: 40_000, interval: 500 }).toEqual(["closed", "closed"]);
  const paths = ["/raft/stream/message/1", "/leases/internal", "/kvorum/v1/identity", "/version", "/members"];
  const statuses = await Promise.all(paths.map((path) => plainStatus(pods[0]!, path)));
  expect(statuses).toEqual(["closed", "closed", "closed", 200, 200]);
  await restart(1, "off");
  expect(await probes()).toEqual([200, 200]);
  expect(await plainStatus(pods[0]!, "/kvorum/v1/identity")).toBe("closed");
});
