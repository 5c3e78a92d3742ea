import * as fc from "fast-check";
import { expect, test } from "vitest";
import { HeavyHitters } from "#/server/api/activity/heavy-hitters.ts";
import { collectGarbage } from "#/test/support/harness/collect-garbage.ts";
import { testRecorder } from "./test-recorder.ts";

const text = (bytes: Uint8Array) => Buffer.from(bytes).toString();
const range = (key: string, rangeEnd = "") => ({ key: Buffer.from(key), rangeEnd: Buffer.from(rangeEnd) });

const within = (share) => expect.toSatisfy((count) => Math.abs(count / 400_000 / share - 1) < 0.1);

const heapBytes = async () => {
  await collectGarbage();
  return process.memoryUsage().heapUsed;
};

const name = (id) => Buffer.alloc(10_000, `ä${id}`).toString();

test("a sketch keeps every subject above its share, and never overstates one", async () => {
  const additions = fc.array(fc.tuple(fc.nat(30), fc.integer({ min: 1, max: 50 })), { maxLength: 300, size: "max" });
  await fc.assert(
    fc.property(additions, (all) => {
      const [sketch, exact] = [new HeavyHitters(8), new Map<string, number>()];
      for (const [id, weight] of all) {
        const key = String(id > 20 ? 0 : id);
        sketch.add({ key }, weight);
        exact.set(key, (exact.get(key) ?? 0) + weight);
      }
      const kept = new Map(Array.from(sketch.loads, ({ subject, weight }) => [subject.key, weight]));
      const share = all.reduce((sum, [, weight]) => sum + weight, 0) / 8;
      expect(kept.size).toBeLessThanOrEqual(8);
      expect([...exact].filter(([key, weight]) => weight > share && !kept.has(key))).toEqual([]);
      expect([...kept].filter(([key, weight]) => weight > exact.get(key))).toEqual([]);
    }),
  );
});

test.each([1, 2, 3])("a sample of a saturating load gives the rates within a tenth (seed %i)", (seed) => {
  const { recorder, random, put, report } = testRecorder(seed);
  for (let call = 1; call <= 400_000; call++) {
    const draw = random.below(10);
    if (draw < 3) put("/registry/leases/hot", { user: "locker" });
    else if (draw < 8) put(`/registry/events/default/${call}`, { user: "noisy" });
    else put(`/other-${call}/`, { address: `10.1.${call % 250}.${random.below(250)}` });
    if (call % 7000 === 0) recorder.tick();
  }
  const { calls, clients, prefixes, keys } = report();
  expect(calls).toBe(400_000);
  expect(clients.slice(0, 2).map((client) => [client.caller.user, client.calls])).toEqual([
    ["noisy", within(0.5)],
    ["locker", within(0.3)],
  ]);
  expect([text(prefixes[0].key), prefixes[0].count]).toEqual(["/registry/events/", within(0.5)]);
  expect(keys.map(({ key, count }) => [text(key), count])).toEqual([["/registry/leases/hot", within(0.3)]]);
});

test("of 20,000 ever slower calls in a second, the recorder reads the keys of under a thousand", () => {
  const { call, report } = testRecorder();
  let reads = 0;
  const request = {
    get key() {
      reads++;
      return Buffer.from("/a/b");
    },
    value: Buffer.alloc(0),
  };
  for (let index = 0; index < 20_000; index++) call("Put", request, { workMs: 0.01 + index / 1e5 });
  expect(reads).toBeLessThan(1000);
  expect(report().slowest).toMatchObject([{ waits: { eventLoop: expect.closeTo(0.000205, 4.5) } }]);
});

test("a report covers the last minute, and forgets what came before", () => {
  const { recorder, put, sleep, report } = testRecorder();
  const pass = (seconds: number) => {
    for (let second = 0; second < seconds; second++) {
      sleep(1000);
      recorder.tick();
    }
  };
  put("/old/key", { workMs: 70 }, Buffer.alloc(9));
  pass(55);
  expect(report()).toMatchObject({ calls: 1, slowest: [{ waits: { eventLoop: 0.07 } }], largest: [{ bytes: 9 }] });
  pass(10);
  expect(report()).toMatchObject({ seconds: 55, calls: 0, clients: [], prefixes: [], slowest: [], largest: [] });
});

test.each([
  ["/registry/events/default/x", "/registry/events/"],
  ["/registry/example.com/widgets/default/x", "/registry/example.com/widgets/"],
  ["/registry/x.y", "/registry/"],
  ["service/web/leader", "service/web/"],
  ["plain", ""],
])("%s belongs to the group %j", (key, prefix) => {
  const { put, report } = testRecorder();
  put(key);
  expect(text(report().prefixes[0].key)).toBe(prefix);
});

test("a transaction counts the operations of the branch that it took", () => {
  const { call, report } = testRecorder();
  const put = { request: { case: "requestPut", value: { key: Buffer.from("/a/1"), value: Buffer.alloc(7) } } };
  const request = { success: [put, put], failure: [{ request: { case: "requestRange", value: range("/b/", "/b0") } }] };
  call("Txn", request, { response: { succeeded: true } });
  call("Txn", request, { response: { succeeded: false } });
  call("Txn", { success: [], failure: [] }, { response: { succeeded: true } });
  expect(report().prefixes.map(({ operation, key, count, bytes }) => [operation, text(key), count, bytes])).toEqual([
    ["write", "/a/", 2, 14],
    ["list", "/b/", 1, 30],
  ]);
});

test("the recorder stays under 4 MiB with ever new clients and keys of 10 KB", async () => {
  const before = await heapBytes();
  const { recorder, put, sleep, report } = testRecorder();
  for (let call = 0; call < 7000; call++) {
    put(
      `/${name(call).slice(0, 90)}/${name(call)}`,
      { user: `€${name(call)}`, workMs: 3 + call / 1e4 },
      Buffer.alloc(call),
    );
    sleep(10);
    if (call % 100 === 0) recorder.tick();
  }
  expect((await heapBytes()) - before).toBeLessThan(4 * 2 ** 20);
  expect(report().clients).toHaveLength(64);
});

test.each([
  ["a sync that has been pending for 37 ms", "sleep", 37, 0.002],
  ["a sync whose result has waited 3 s for the thread", "work", 3000, 0.002],
  ["a stall of 3 s", "sleep", 3000, 3],
])("during %s, the report has the right time for the WAL", async (_, activity, pendingMs, walSeconds) => {
  const thread = testRecorder();
  for (let append = 0; append < 100; append++) {
    const synced = Promise.resolve();
    thread.sources.wal.watch(synced);
    thread.sleep(2);
    await synced;
  }
  thread.sources.wal.watch(new Promise(() => {}));
  thread[activity](pendingMs);
  expect(thread.report()).toMatchObject({ walAppends: 100, walSeconds });
});
