import { expect, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import type { WatchResponse } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startKvorum } from "#/test/support/members/start-members.ts";

const key = bytes("key");

/** Starts a member that has the key, and returns the means to write and watch it on separate connections. */
async function memberWithKey() {
  const { clientUrl } = await startKvorum(tempFolder());
  const [writer, reader] = [new Client({ endpoints: [clientUrl] }), new Client({ endpoints: [clientUrl] })];
  atEnd(() => [writer, reader].map((client) => client.close()));
  await writer.kv.put({ key, value: bytes("first") });
  const watch = async (watchers: number, startRevision = 0n) => {
    const stream = reader.watch.watch();
    const responses = stream[Symbol.asyncIterator]();
    const next = async (): Promise<WatchResponse> => (await responses.next()).value as WatchResponse;
    for (let count = 0; count < watchers; count++) {
      await stream.send({ requestUnion: { case: "createRequest", value: { key, prevKv: true, startRevision } } });
      expect(await next()).toMatchObject({ created: true });
    }
    return next;
  };
  return { kv: writer.kv, watch };
}

test("50 watchers on one stream get every previous value, although every 20th write is compacted at once", async () => {
  const { kv, watch } = await memberWithKey();
  const next = await watch(50);
  const counts = { events: 0, withoutPrevious: 0, canceled: 0 };
  const reading = (async () => {
    while (counts.events < 50 * 600 && counts.canceled === 0) {
      const { events, canceled } = await next();
      counts.events += events.length;
      counts.withoutPrevious += events.filter((event) => event.prevKv?.version !== event.kv.version - 1n).length;
      counts.canceled += Number(canceled);
    }
  })();
  for (let count = 1; count <= 600; count++) {
    const { header } = await kv.put({ key, value: bytes(String(count)) });
    if (count % 20 === 0) await kv.compact({ revision: header.revision });
  }
  await reading;
  expect(counts).toEqual({ events: 30_000, withoutPrevious: 0, canceled: 0 });
});

test("a watcher that does not read delays a compaction only briefly, and then ends as compacted", async () => {
  const { kv, watch } = await memberWithKey();
  const next = await watch(1);
  // The events fit in the stream's queue, but with their previous values they exceed what the connection buffers.
  let revision = 0n;
  for (let count = 0; count < 200; count++)
    ({ revision } = (await kv.put({ key, value: new Uint8Array(30_000) })).header);
  await kv.compact({ revision, physical: true });
  const revisions: bigint[] = [];
  let response = await next();
  for (; !response.canceled && revisions.length < 200; response = await next()) {
    expect(response.events.filter(({ prevKv }) => !prevKv)).toHaveLength(0);
    revisions.push(...response.events.map((event) => event.kv.modRevision));
  }
  expect(response).toMatchObject({ canceled: true, compactRevision: revision });
  expect(revisions).toEqual(revisions.map((_, index) => BigInt(index + 3)));
});

test("a watch that starts at the compacted revision gets that event without a previous value, as in etcd", async () => {
  const { kv, watch } = await memberWithKey();
  for (const value of ["second", "third"]) await kv.put({ key, value: bytes(value) });
  await kv.compact({ revision: 3n });
  const { events } = await (await watch(1, 3n))();
  expect(events.map((event) => [event.kv.modRevision, event.prevKv?.modRevision])).toEqual([
    [3n, undefined],
    [4n, 3n],
  ]);
});
