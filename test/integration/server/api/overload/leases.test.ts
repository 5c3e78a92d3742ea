import { readdirSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import { Cluster } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

const PAUSE_MS = 4000;
const RENEW_EVERY_MS = 300;

let cluster: Cluster;

beforeAll(async () => {
  cluster = await Cluster.create({ binary: serverBinary("source"), size: 3 });
  await cluster.start();
});

afterAll(() => cluster.destroy());

test("leases that are renewed through the other members survive a paused leader", async () => {
  const leader = await cluster.leader();
  const others = cluster.members.filter((member) => member !== leader);
  const [first = leader] = others;
  const ttls = [2n, 3n, 4n, 5n];
  const granted = await Promise.all(ttls.map((TTL) => first.client.call(Lease.method.leaseGrant, { TTL })));
  const ids = granted.map(({ ID }) => ID);
  const client = new Client({ endpoints: others.map(({ clientUrl }) => clientUrl) });
  const lost: bigint[] = [];
  const state = { isOver: false };
  const renewalLoops = ids.map(async (ID) => {
    while (!state.isOver) {
      const stream = client.lease.leaseKeepAlive();
      try {
        await stream.send({ ID });
        for await (const { TTL } of stream) {
          if (TTL === 0n) lost.push(ID);
          break;
        }
      } catch {
        // There is no leader for a while.
      }
      await sleep(RENEW_EVERY_MS);
    }
  });
  await sleep(2 * RENEW_EVERY_MS);
  leader.signal("SIGSTOP");
  await sleep(PAUSE_MS);
  leader.signal("SIGCONT");
  await waitUntil("the old leader is back", () => leader.client.put("back", "", 2000).catch(() => undefined));
  await sleep(1000);
  state.isOver = true;
  await Promise.all(renewalLoops);
  client.close();
  expect(lost).toEqual([]);
  const { leases } = await first.client.call(Lease.method.leaseLeases, {});
  expect(new Set(leases.map(({ ID }) => ID))).toEqual(new Set(ids));
});

test("a lease that was granted through a follower is visible on that follower immediately", async () => {
  const leader = await cluster.leader();
  const followers = cluster.members.filter((member) => member !== leader);
  const grantedTtls: bigint[] = [];
  for (let i = 0; i < 300; i++) {
    const { client } = followers[i % 2] ?? leader;
    const { ID } = await client.call(Lease.method.leaseGrant, { TTL: 100n });
    grantedTtls.push((await client.call(Lease.method.leaseTimeToLive, { ID })).grantedTTL);
  }
  expect(new Set(grantedTtls)).toEqual(new Set([100n]));
});

test("1,500 concurrent TimeToLive requests to a follower do not each open a connection to the leader", async () => {
  const leader = await cluster.leader();
  const [follower = leader] = cluster.members.filter((member) => member !== leader);
  const { ID } = await waitUntil("a lease is granted", () =>
    follower.client.call(Lease.method.leaseGrant, { TTL: 1000n }).catch(() => undefined),
  );
  const openFiles = (): number => readdirSync(`/proc/${String(leader.pid)}/fd`).length;
  const before = openFiles();
  let peakOpenFiles = 0;
  const sampler = setInterval(() => {
    peakOpenFiles = Math.max(peakOpenFiles, openFiles());
  }, 5);
  onTestFinished(() => clearInterval(sampler));
  const requestTimeToLive = (): Promise<{ readonly grantedTTL: bigint }> =>
    follower.client.call(Lease.method.leaseTimeToLive, { ID }, 60_000);
  const responses = await Promise.all(Array.from({ length: 1500 }, requestTimeToLive));
  expect(new Set(responses.map(({ grantedTTL }) => grantedTTL))).toEqual(new Set([1000n]));
  expect(peakOpenFiles - before).toBeLessThan(50);
});
