import { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";

const REQUIRE_LEADER = { metadata: { hasleader: "true" } };

/**
 * Opens streams that require a leader, kills two of three members, and returns each stream's status code and message.
 */
async function collectStreamErrors(server: "source" | "etcd"): Promise<Readonly<Record<string, unknown>>> {
  // Use etcd's default timeouts. With shorter ones, a busy machine loses the leader before the test kills the members.
  const cluster = await startCluster({ binary: serverBinary(server), size: 3 });
  const client = new Client({ endpoints: [cluster.member(0).clientUrl] });
  onTestFinished(() => client.close());
  const { ID } = await client.lease.leaseGrant({ TTL: 60n });
  await client.election.campaign({ name: bytes("vote"), lease: ID, value: bytes("me") });

  const keepAlive = client.lease.leaseKeepAlive(REQUIRE_LEADER);
  await keepAlive.send({ ID });
  const observe = client.election.observe({ name: bytes("vote") }, REQUIRE_LEADER);
  const watch = client.watch.watch(REQUIRE_LEADER);
  await watch.send({ requestUnion: { case: "createRequest", value: { key: bytes("key") } } });
  const streams = { keepAlive, observe, watch };
  const firstResponses: Promise<unknown>[] = [];
  const outcomes = Object.entries(streams).map(async ([name, stream]) => {
    const first = Promise.withResolvers<void>();
    firstResponses.push(first.promise);
    try {
      for await (const message of stream) {
        void message;
        first.resolve();
      }
      return [name, "ended"] as const;
    } catch (error) {
      const { code, message } = error as { readonly code?: number; readonly message: string };
      return [name, { code, message }] as const;
    }
  });
  await Promise.all(firstResponses);
  await Promise.all([cluster.member(1).kill(), cluster.member(2).kill()]);
  return Object.fromEntries(await Promise.all(outcomes));
}

test("streams that require a leader fail when the leader is lost, as in etcd", async () => {
  const [ours, theirs] = await Promise.all([collectStreamErrors("source"), collectStreamErrors("etcd")]);
  expect(ours).toEqual(theirs);
  const noLeader = { code: 14, message: "etcdserver: no leader" };
  expect(ours).toEqual({ keepAlive: noLeader, observe: noLeader, watch: noLeader });
});

test("when the leader is lost, a RangeStream that requires a leader delivers the chunks already sent and then fails", async () => {
  const cluster = await startCluster({ binary: serverBinary("source-3.7"), size: 2 });
  const { client, clientUrl } = cluster.member(0);
  // Write more data than the flow control windows and the client's queue can hold.
  const keyCount = 40;
  for (let key = 0; key < keyCount; key++) await client.put(`k${String(key)}`, "v".repeat(1_000_000));
  const reader = new Client({ endpoints: [clientUrl] });
  onTestFinished(() => reader.close());
  const watch = reader.watch.watch(REQUIRE_LEADER);
  await watch.send({ requestUnion: { case: "createRequest", value: { key: bytes("key") } } });
  let received = 0;
  const read = async (): Promise<void> => {
    for await (const { rangeResponse } of reader.kv.rangeStream(
      { key: bytes("k"), rangeEnd: bytes("l") },
      REQUIRE_LEADER,
    )) {
      if (received === 0) {
        await cluster.member(1).kill();
        // Each stream checks for a leader once per election timeout.
        await Readable.from(watch)
          .toArray()
          .catch(() => sleep(1500));
      }
      received += rangeResponse?.kvs.length ?? 0;
    }
  };
  await expect(read()).rejects.toMatchObject({ code: 14, message: "etcdserver: no leader" });
  expect(received).toBeLessThan(keyCount);
});
