import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Revision } from "#/server/lib/base/ids.ts";
import { Event_EventType as EventType, type Event } from "#/server/lib/proto/gen/kv_pb.js";
import type { WatchSink } from "#/server/member/tasks/store/watch-sink.ts";
import type { WatchHandle } from "#/server/member/tasks/store/watchers.ts";
import { bytes, text } from "#/test/support/storage/test-machine.ts";
import { WatchedStore } from "./watched-store.ts";
import { searchSize } from "#/test/support/harness/test-seed.ts";

const AGENTS = 2000;
const REVISIONS = 6000;

const keyOf = (agent: number): string => `/agents/${String(agent)}/key`;
const target = (key: string, rangeEnd = "") => ({
  key: bytes(key),
  rangeEnd: bytes(rangeEnd),
  noPut: false,
  noDelete: false,
});
const OWN_TARGETS = [
  ["one key", (agent: number) => target(keyOf(agent))],
  ["one prefix", (agent: number) => target(`/agents/${String(agent)}/`, `/agents/${String(agent)}0`)],
] as const;
const SHARED_PREFIX = target("/agents/", "/agents0");

/** A sink for any number of watchers, which counts the calls that it gets. */
class CountingSink implements WatchSink {
  events = 0;
  readyChecks = 0;
  endedPasses = 0;
  compacted = 0;

  deliver(events: readonly Event[]): boolean {
    this.events += events.length;
    return true;
  }

  isReady(): boolean {
    this.readyChecks++;
    return true;
  }

  onCatchUpPass(state: "begun" | "ended"): void {
    if (state === "ended") this.endedPasses++;
  }

  onCompacted(): void {
    this.compacted++;
  }

  onUnreadable(): void {}
}

/** Returns a store in which the agents have written their keys in turn, from revision 2 on. */
async function storeWithHistory(revisions: number, value = "v"): Promise<WatchedStore> {
  const store = new WatchedStore();
  for (let index = 0; index < revisions; index++) store.testMachine.put(keyOf(index % AGENTS), value);
  await store.flusher.flush();
  return store;
}

let sharedHistory: Promise<WatchedStore> | undefined;

/** Returns the store of the tests that only read a long history, with its counts at zero. */
async function storeWithLongHistory(): Promise<WatchedStore> {
  const store = await (sharedHistory ??= storeWithHistory(REVISIONS, "v".repeat(200)));
  Object.assign(store.rowsRead, { scanned: 0, lookedUp: 0 });
  return store;
}

/** Lets the watchers catch up, and returns the most that a counter has grown in one event-loop iteration. */
async function maxPerIteration(store: WatchedStore, counter: () => number): Promise<number> {
  let [last, max] = [counter(), 0];
  await store.catchUp(() => {
    max = Math.max(max, counter() - last);
    last = counter();
  });
  return max;
}

test.each(OWN_TARGETS)(
  "2,000 watchers of %s each share one scan, in which a row costs nothing for the watchers of other keys",
  async (_name, targetOf) => {
    const [store, sink] = [await storeWithLongHistory(), new CountingSink()];
    for (let agent = 0; agent < AGENTS; agent++) store.watchers.add(targetOf(agent), 1, sink);
    const slices = await store.catchUp();
    expect(sink.events).toBe(REVISIONS);
    expect(store.rowsRead).toEqual({ scanned: REVISIONS, lookedUp: 0 });
    expect(slices).toBeLessThan(60);
    expect(sink.readyChecks).toBeLessThanOrEqual(AGENTS + REVISIONS);
  },
);

test.each(OWN_TARGETS)(
  "watchers of %s each that arrive over time, with different start revisions, read only their own records",
  async (_name, targetOf) => {
    const [store, sink] = [await storeWithLongHistory(), new CountingSink()];
    for (let agent = 0; agent < AGENTS; agent++) {
      store.watchers.add(targetOf(agent), 2 + agent + (agent % 3) * AGENTS, sink);
      if (agent % 20 === 19) await store.catchUp();
    }
    expect(sink.events).toBe(667 * 3 + 667 * 2 + 666);
    expect(store.rowsRead.scanned + store.rowsRead.lookedUp).toBeLessThan(1.5 * sink.events);
  },
);

test.each(["store", "write buffer"])(
  "2,000 watchers of one prefix get its history from the %s over many event-loop iterations",
  async (place) => {
    const [store, sink] = [new WatchedStore(), new CountingSink()];
    for (let agent = 0; agent < 300; agent++) store.testMachine.put(keyOf(agent), "v");
    if (place === "store") await store.flusher.flush();
    for (let agent = 0; agent < AGENTS; agent++) store.watchers.add(SHARED_PREFIX, 1, sink);
    expect(await maxPerIteration(store, () => sink.events)).toBeLessThan(80_000);
    expect(sink.events).toBe(300 * AGENTS);
    expect(store.rowsRead.scanned).toBeLessThanOrEqual(300);
  },
);

test("the watchers of one pass send their events over many event-loop iterations", async () => {
  const [store, sink] = [await storeWithHistory(1), new CountingSink()];
  for (let agent = 0; agent < AGENTS; agent++) store.watchers.add(SHARED_PREFIX, 1, sink);
  expect(await maxPerIteration(store, () => sink.endedPasses)).toBeLessThan(300);
  expect(sink.endedPasses).toBe(AGENTS);
});

test("watchers that wait for their turn to be synced miss no event that is flushed in the meantime", async () => {
  const [store, sink] = [await storeWithHistory(1), new CountingSink()];
  for (let agent = 0; agent < AGENTS; agent++) store.watchers.add(SHARED_PREFIX, 1, sink);
  while (store.watchers.behindCount > AGENTS / 2) await new Promise(setImmediate);
  store.testMachine.put(keyOf(0), "v");
  await store.flusher.flush();
  await store.catchUp();
  expect(sink.events).toBe(2 * AGENTS);
});

test("a record that the key index finds for two overlapping ranges is read once", async () => {
  const [store, sink] = [await storeWithHistory(100), new CountingSink()];
  for (const [, targetOf] of OWN_TARGETS) store.watchers.add(targetOf(0), 1, sink);
  await store.catchUp();
  expect([sink.events, store.rowsRead]).toEqual([2, { scanned: 0, lookedUp: 1 }]);
});

test("watchers whose history is compacted are canceled over many event-loop iterations", async () => {
  const [store, sink] = [await storeWithHistory(5), new CountingSink()];
  store.testMachine.apply({ compaction: { revision: 4n } });
  for (let agent = 0; agent < AGENTS; agent++) store.watchers.add(SHARED_PREFIX, 1, sink);
  expect(await maxPerIteration(store, () => sink.compacted)).toBeLessThan(300);
  expect(sink.compacted).toBe(AGENTS);
});

test("the sinks of one pass together hold back a limited amount of history", async () => {
  const store = await storeWithHistory(100, "v".repeat(500_000));
  const held = new Set<number>();
  let maxHeld = 0;
  for (let agent = 0; agent < 100; agent++) {
    const sink = Object.assign(new CountingSink(), {
      deliver: () => (maxHeld = Math.max(maxHeld, held.add(agent).size)) > 0,
      onCatchUpPass: () => held.delete(agent),
    });
    store.watchers.add(target(keyOf(agent)), 1, sink);
  }
  await store.catchUp();
  expect(maxHeld * 500_000).toBeLessThan(35_000_000);
});

const key = fc.constantFrom("a", "ab", "b", "c", "d");
const step = fc.oneof(
  fc.record({ puts: fc.uniqueArray(key, { minLength: 1, maxLength: 3 }) }),
  fc.record({ deleteFrom: key }),
  // Writes of an unwatched key make the key index cheaper than a scan.
  fc.record({ otherPuts: fc.constantFrom(1, 40) }),
  fc.record({ iterations: fc.integer({ min: 1, max: 3 }) }),
  fc.record({ flush: fc.constant(true) }),
  fc.record({ remove: fc.nat() }),
  fc.record({
    watch: fc.record({
      key,
      rangeEnd: fc.constantFrom("", "", "b", "c", "e"),
      filter: fc.constantFrom("", "", "noPut", "noDelete"),
      start: fc.nat(),
      /** The sink stops being ready, or stops delivery, after every so many revisions. */
      busyEvery: fc.constantFrom(Infinity, Infinity, 1, 3),
      stopsDelivery: fc.boolean(),
      copies: fc.constantFrom(1, 1, 1, 300),
    }),
  }),
);

type WatchStep = Extract<typeof step extends fc.Arbitrary<infer Step> ? Step : never, { watch: unknown }>["watch"];

interface Change {
  readonly revision: Revision;
  readonly key: string;
  readonly isDelete: boolean;
}

/** A watcher whose expected events come from a test of every change. */
class ModelWatcher implements WatchSink {
  readonly received: Change[] = [];
  readonly handle: WatchHandle;
  isBusy = false;
  isRemoved = false;
  readonly #watch: WatchStep;
  readonly #start: Revision;
  #lastRevision = 0;
  #deliveries = 0;

  constructor({ watchers }: WatchedStore, watch: WatchStep) {
    this.#watch = watch;
    this.#start = 1 + (watch.start % (watchers.currentRevision + 3));
    const filters = { noPut: watch.filter === "noPut", noDelete: watch.filter === "noDelete" };
    this.handle = watchers.add({ ...target(watch.key, watch.rangeEnd), ...filters }, this.#start, this);
  }

  expected(changes: readonly Change[]): readonly Change[] {
    const { key: from, rangeEnd, filter } = this.#watch;
    return changes
      .filter((change) => (rangeEnd === "" ? change.key === from : change.key >= from && change.key < rangeEnd))
      .filter(({ revision, isDelete }) => revision >= this.#start && filter !== (isDelete ? "noDelete" : "noPut"));
  }

  deliver(events: readonly Event[], revision: Revision): boolean {
    if (revision <= this.#lastRevision || this.isRemoved) throw new Error("a split revision, or a removed watcher");
    this.#lastRevision = revision;
    for (const { type, kv } of events)
      this.received.push({ revision, key: text(kv?.key), isDelete: type === EventType.DELETE });
    this.isBusy ||= ++this.#deliveries % this.#watch.busyEvery === 0;
    return !(this.isBusy && this.#watch.stopsDelivery);
  }

  isReady(): boolean {
    return !this.isBusy;
  }

  onCompacted(): void {}
  onUnreadable(): void {}
}

test("each watcher gets exactly its own events, however watches, writes, flushes and slow clients interleave", async () => {
  const rowsRead = { scanned: 0, lookedUp: 0 };
  const property = fc.property(fc.array(step, { minLength: 10, maxLength: 40 }), async (steps) => {
    const store = new WatchedStore();
    const { testMachine } = store;
    const [changes, models] = [[] as Change[], [] as ModelWatcher[]];
    const record = ({ changes: applied, revision }: ReturnType<typeof testMachine.put>): void => {
      for (const { name, version } of applied) changes.push({ revision, key: name, isDelete: version.isTombstone });
    };
    const wakeSinks = (): void => models.forEach((model) => (model.isBusy = false));
    for (const next of steps) {
      if ("puts" in next) {
        const success = next.puts.map((name) => ({ request: { case: "requestPut", value: { key: bytes(name) } } }));
        record(testMachine.apply({ txn: { success } }));
      } else if ("deleteFrom" in next) record(testMachine.delete(next.deleteFrom, "e"));
      else if ("otherPuts" in next) for (let put = 0; put < next.otherPuts; put++) testMachine.put("z", "");
      else if ("flush" in next) await store.flusher.flush();
      else if ("watch" in next)
        for (let copy = 0; copy < next.watch.copies; copy++)
          models.push(new ModelWatcher(store, { ...next.watch, start: next.watch.start + copy }));
      else if ("remove" in next) {
        const model = models[next.remove % models.length];
        if (model) Object.assign(model, { isRemoved: true }).handle.remove();
      } else {
        for (let iteration = 0; iteration < next.iterations; iteration++) await new Promise(setImmediate);
        wakeSinks();
      }
    }
    await store.catchUp(wakeSinks);
    const wrong = models.find(
      (model) => !model.isRemoved && JSON.stringify(model.received) !== JSON.stringify(model.expected(changes)),
    );
    expect(wrong?.received).toEqual(wrong?.expected(changes));
    rowsRead.scanned += store.rowsRead.scanned;
    rowsRead.lookedUp += store.rowsRead.lookedUp;
  });
  await fc.assert(property, { numRuns: searchSize(100) });
  expect(Math.min(rowsRead.scanned, rowsRead.lookedUp), "both ways of reading the store are used").toBeGreaterThan(0);
});

test("overlapping watchers whose events do not fit into one pass each get a large revision once, and whole", async () => {
  const [keys, watcherCount] = [4100, 500];
  const store = new WatchedStore();
  for (let agent = 0; agent < keys; agent++) store.testMachine.put(keyOf(agent), "");
  const { revision } = store.testMachine.delete("/agents/", "/agents0");
  await store.flusher.flush();
  const deliveries = Array.from({ length: watcherCount }, (_, n) => {
    const lengths = [];
    const sink = { isReady: () => true, deliver: (events) => lengths.push(events.length) > 0 };
    store.watchers.add(target("/agents/", `/b${String(n)}`), revision, sink);
    return lengths;
  });
  await store.catchUp();
  expect(deliveries).toEqual(deliveries.map(() => [keys]));
  expect(store.rowsRead.scanned).toBe(2 * keys);
});

test("an I/O error while a watcher reads history is fatal, and the watcher skips no event", async () => {
  const store = await storeWithHistory(3);
  const [error, failures, sink] = [new Error("I/O error"), [], new CountingSink()];
  const fail = () => Promise.reject(error);
  Object.assign(store.replica.store, { getMany: fail, scan: () => ({ next: fail, close: async () => {} }) });
  store.onFailure = (failure) => failures.push(failure);
  store.watchers.add(SHARED_PREFIX, 2, sink);
  await expect.poll(() => failures).toEqual([error]);
  store.testMachine.put(keyOf(0), "later");
  expect(sink.events).toBe(0);
});
