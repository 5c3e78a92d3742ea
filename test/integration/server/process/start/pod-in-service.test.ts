import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { Client } from "#/server/client/client.ts";
import { ManualOperator } from "#/test/support/operator/manual-operator.ts";
import { kvorumCommand, Pod } from "#/test/support/operator/pod.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

const folder = mkdtempSync(join(tmpdir(), "kvorum-pod-in-service-"));
const pods: Pod[] = [];
const operator = new ManualOperator("uid", () => pods.filter((pod) => pod.server.isRunning));
const cluster = { clusterUid: "uid", publicKey: operator.signer.publicKey, folder, command: kvorumCommand("source") };
const podAt = (ordinal: number): Pod => must(pods[ordinal]);

async function waitUntilReady(pod: Pod): Promise<void> {
  // The timeout is below the longest wait for links, so that the member must have decided without it.
  const isReady = async (): Promise<true | undefined> =>
    (await pod.probe("/readyz?verbose", "health")).text.endsWith("[+]peer_links ok\nok\n") || undefined;
  await waitUntil(`${pod.name} is ready`, isReady, { timeoutMs: 30_000 });
}

beforeAll(async () => {
  for (const name of ["x-0", "x-1", "x-2"]) {
    const pod = await (await Pod.create(cluster, name, name)).start();
    if (pods.length === 0) await operator.offer(pod, operator.newPermit(pod));
    else await operator.join(pod);
    await waitUntilReady(pod);
    pods.push(pod);
  }
}, 120_000);

afterAll(async () => {
  await Promise.all(pods.map((pod) => pod.server.kill()));
  rmSync(folder, { recursive: true, force: true });
});

test("a terminating leader accepts new connections and writes until it has left the Service", async () => {
  const pod = podAt(0);
  const stopped = pod.server.stop();
  const status = async (): Promise<string> => (await fetch(`${pod.server.clientUrl}/metrics`)).text();
  await expect.poll(status).toContain("\netcd_server_is_leader 0");
  const client = new Client({ endpoints: [pod.server.clientUrl] });
  await client.kv.put({ key: Uint8Array.of(1) }).finally(() => client.close());
  expect((await fetch(`${pod.server.clientUrl}/version`)).headers.get("connection")).toBe("close");
  await stopped;
  expect(pod.server.exit).toBe(0);
});

test("after all pods were down, two of them become ready without waiting for the dead third", async () => {
  await Promise.all(pods.map((pod) => pod.server.kill()));
  await Promise.all([podAt(1).start(), podAt(2).start()]);
  await Promise.all([waitUntilReady(podAt(1)), waitUntilReady(podAt(2))]);
  await waitUntilReady(await podAt(0).start());
  await podAt(0).server.kill();
  expect((await podAt(1).probe("/readyz/peer_links", "health")).status).toBe(200);
});
