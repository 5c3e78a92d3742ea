import { expect, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startEtcd, startKvorum } from "#/test/support/members/start-members.ts";

/** Starts a watch at a past revision and returns the header revision and the event revisions of its first responses. */
async function firstResponses(endpoint: string): Promise<readonly unknown[]> {
  const client = new Client({ endpoints: [endpoint] });
  for (const key of ["a", "b", "a", "c", "d"]) await client.kv.put({ key: bytes(key) });
  const watch = client.watch.watch();
  const value = { key: bytes("a"), startRevision: 2n };
  await watch.send({ requestUnion: { case: "createRequest", value } });
  const responses: unknown[] = [];
  for await (const { header, created, events } of watch) {
    responses.push({ revision: header?.revision, created, events: events.map(({ kv }) => kv?.modRevision) });
    if (responses.length === 2) await client.kv.put({ key: bytes("a") });
    if (responses.length === 3) break;
  }
  client.close();
  return responses;
}

test("a watch response's header has the current revision for historical events, and the event's own revision for new events", async () => {
  const [etcd, kvorum] = await Promise.all([startEtcd(tempFolder()), startKvorum(tempFolder())]);
  const expected = [
    { revision: 6n, created: true, events: [] },
    { revision: 6n, created: false, events: [2n, 4n] },
    { revision: 7n, created: false, events: [7n] },
  ];
  expect(await firstResponses(etcd.clientUrl)).toEqual(expected);
  expect(await firstResponses(kvorum.clientUrl)).toEqual(expected);
});

/** Returns the number of events in each response of a watch that replays ten large events. */
async function eventsPerResponse(endpoint: string): Promise<readonly number[]> {
  const client = new Client({ endpoints: [endpoint] });
  for (let i = 0; i < 10; i++) await client.kv.put({ key: bytes("large"), value: new Uint8Array(200_000) });
  const watch = client.watch.watch();
  await watch.send({ requestUnion: { case: "createRequest", value: { key: bytes("large"), startRevision: 1n } } });
  const eventCounts: number[] = [];
  for await (const { created, events } of watch) {
    if (!created) eventCounts.push(events.length);
    if (eventCounts.reduce((sum, count) => sum + count, 0) >= 10) break;
  }
  client.close();
  return eventCounts;
}

test("sends two megabytes of history in one response if the watcher did not request fragments", async () => {
  const [etcd, kvorum] = await Promise.all([startEtcd(tempFolder()), startKvorum(tempFolder())]);
  expect(await eventsPerResponse(etcd.clientUrl)).toEqual([10]);
  expect(await eventsPerResponse(kvorum.clientUrl)).toEqual([10]);
});

/** Returns the responses to a client that keeps using a watch ID after compaction has canceled that watcher. */
async function responsesAfterCompaction(endpoint: string): Promise<readonly unknown[]> {
  const client = new Client({ endpoints: [endpoint] });
  for (const value of ["1", "2", "3"]) await client.kv.put({ key: bytes("a"), value: bytes(value) });
  await client.kv.compact({ revision: 4n });
  const watch = client.watch.watch();
  const createWatcher = (startRevision: bigint): Promise<unknown> => {
    const value = { key: bytes("a"), watchId: 7n, startRevision };
    return watch.send({ requestUnion: { case: "createRequest", value } });
  };
  const cancel = (): Promise<unknown> =>
    watch.send({ requestUnion: { case: "cancelRequest", value: { watchId: 7n } } });
  const steps = [() => createWatcher(0n), cancel, cancel, () => createWatcher(0n), cancel];
  const responses: unknown[] = [];
  await createWatcher(2n);
  for await (const { watchId, created, canceled, compactRevision, cancelReason } of watch) {
    responses.push({ watchId, created, canceled, compactRevision, cancelReason });
    if (created && !canceled && responses.length === 1) continue;
    const step = steps.shift();
    if (!step) break;
    await step();
    // Canceling an unused ID produces no response, so send the next request right away.
    if (steps.length === 2) await steps.shift()?.();
  }
  client.close();
  return responses;
}

test("a watcher that compaction has canceled keeps its ID until the client cancels it", async () => {
  const [etcd, kvorum] = await Promise.all([startEtcd(tempFolder()), startKvorum(tempFolder())]);
  const expected = await responsesAfterCompaction(etcd.clientUrl);
  expect(expected).toContainEqual(expect.objectContaining({ compactRevision: 4n }));
  expect(await responsesAfterCompaction(kvorum.clientUrl)).toEqual(expected);
});
