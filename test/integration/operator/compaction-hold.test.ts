import { expect, test } from "vitest";
import { fetchIdentity } from "#/operator/etcd/identity.ts";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { makeLeader } from "#/test/support/members/leadership.ts";
import { PermitSigner } from "#/test/support/operator/permit-signer.ts";
import type { Pod } from "#/test/support/operator/pod.ts";
import { ACCEPTED, Site } from "../server/member/standby/sites.ts";

const QUOTA_BYTES = 4 * 2 ** 20;
const FLAGS = ["--auto-compaction-retention=1s", `--quota-backend-bytes=${QUOTA_BYTES}`];
const POLL = { timeout: 30_000 };

const compactedAt = async ({ server }: Pod) => Number((await server.client.hashKv(0n)).compactRevision);

/** Sends the pod's next request to hold its compaction, as the operator does. */
async function hold(pod: Pod, signer: PermitSigner, revision: number | undefined, overrides = {}) {
  const { compactionHold } = (await fetchIdentity(pod.server.listenPeerUrl)).identity;
  const request = { ...compactionHold, sequence: compactionHold.sequence + 1, revision, ...overrides };
  return pod.post("compaction-hold", signer.sign(request));
}

/** Overwrites one key, and returns the last revision. */
async function write({ server }: Pod, count: number, value = "value") {
  for (let written = 1; written < count; written++) await server.client.put("key", value);
  return Number((await server.client.put("key", value)).header.revision);
}

test("a hold outlasts a restart and a leader change, and only the operator or a client's compaction passes it", async () => {
  const site = new Site("held", FLAGS, "source");
  const { signer } = site.operator;
  const [first, second] = [await site.bootstrap("x-0"), await site.startPod("x-1")];
  await site.operator.join(second);
  for (const pod of [first, second]) expect(await hold(pod, signer, 5)).toEqual(ACCEPTED);
  await write(first, 10);
  await expect.poll(() => compactedAt(first), POLL).toBe(5);

  await second.server.kill();
  const restarted = await site.takeVolume(second, { uid: "second" }).start();
  await restarted.reaches("Running");
  await makeLeader([first.server, restarted.server], restarted.server);
  const last = await write(restarted, 10);
  expect((await hold(restarted, new PermitSigner(), undefined)).status).toBe(403);
  await expect.poll(() => restarted.server.log, POLL).toContain(`"revision":${last},"archived-revision":5`);
  expect(await compactedAt(restarted)).toBe(5);

  await restarted.server.client.call(KV.method.compact, { revision: 8n, physical: true });
  expect(await compactedAt(restarted)).toBe(8);
  expect(await hold(restarted, signer, undefined)).toEqual(ACCEPTED);
  await expect.poll(() => compactedAt(restarted), POLL).toBe(last);
});

test("a hold gives way at half of the quota, and one for another cluster has no effect", async () => {
  const site = new Site("filled", FLAGS, "source");
  const pod = await site.bootstrap("x-0");
  expect(await hold(pod, site.operator.signer, 0, { etcdClusterId: "c1" })).toEqual(ACCEPTED);
  const archived = await write(pod, 3);
  await expect.poll(() => compactedAt(pod), POLL).toBe(archived);

  expect(await hold(pod, site.operator.signer, archived)).toEqual(ACCEPTED);
  const value = "v".repeat(QUOTA_BYTES / 32);
  const last = await write(pod, 10, value);
  await expect.poll(() => pod.server.log, POLL).toContain(`"revision":${last},"archived-revision":${archived}`);
  expect(await compactedAt(pod)).toBe(archived);
  await write(pod, 6, value);
  await expect.poll(() => compactedAt(pod), POLL).toBeGreaterThanOrEqual(last);
  expect((await pod.server.client.status()).errors).toEqual([]);
});
