import * as fc from "fast-check";
import { expect, test } from "vitest";
import { RangeRequest_SortOrder, RangeRequest_SortTarget } from "#/server/lib/proto/gen/rpc_pb.js";
import type { RangeResponse } from "#/server/lib/proto/gen/rpc_pb.js";
import { Event_EventType } from "#/server/lib/proto/gen/kv_pb.js";
import type { Event } from "#/server/lib/proto/gen/kv_pb.js";
import { bucketRange } from "#/server/storage/backend/buckets.ts";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { HistoryEvents } from "#/server/state/mvcc/history-events.ts";
import { KeyValueModel } from "#/test/support/clients/key-value-model.ts";
import type { ModelKey } from "#/test/support/clients/key-value-model.ts";
import { bytes, TestMachine, text } from "#/test/support/storage/test-machine.ts";
import { searchSize } from "#/test/support/harness/test-seed.ts";

const key = fc.constantFrom("a", "b", "c", "ca", "d", "e/1", "e/2", "f");
const value = fc.string({ maxLength: 5 });
const range = fc.tuple(key, fc.oneof(fc.constant(""), fc.constant("\0"), key));

type Step =
  | { readonly kind: "put"; readonly key: string; readonly value: string }
  | { readonly kind: "delete"; readonly range: [string, string] }
  | { readonly kind: "txn"; readonly puts: readonly [string, string][]; readonly deletes: readonly string[] }
  | { readonly kind: "compact"; readonly share: number }
  | { readonly kind: "flush" | "restart" };

const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 6, arbitrary: fc.record({ kind: fc.constant("put" as const), key, value }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant("delete" as const), range }) },
  {
    weight: 2,
    arbitrary: fc.uniqueArray(fc.tuple(key, value), { selector: ([name]) => name, maxLength: 5 }).map((entries) => ({
      kind: "txn" as const,
      puts: entries.slice(0, 3),
      deletes: entries.slice(3).map(([name]) => name),
    })),
  },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constant("compact" as const), share: fc.double({ min: 0, max: 1, noNaN: true }) }),
  },
  { weight: 2, arbitrary: fc.constant({ kind: "flush" as const }) },
  { weight: 1, arbitrary: fc.constant({ kind: "restart" as const }) },
);

function inRange(name: string, [from, end]: readonly [string, string]): boolean {
  if (end === "") return name === from;
  return name >= from && (end === "\0" || name < end);
}

/**
 * Applies a step to the machine and the model. Returns the machine for the next step, which is a new one after a
 * restart.
 */
function applyStep(machine: TestMachine, model: KeyValueModel, action: Step): TestMachine {
  switch (action.kind) {
    case "put":
      machine.put(action.key, action.value);
      model.write([{ key: action.key, value: action.value }]);
      return machine;
    case "delete": {
      machine.delete(...action.range);
      const deleted = model.at(model.revision).filter(({ key: name }) => inRange(name, action.range));
      model.write(deleted.map(({ key: name }) => ({ key: name, value: undefined })));
      return machine;
    }
    case "txn": {
      const puts = action.puts.map(([name, to]) => ({
        request: { case: "requestPut" as const, value: { key: bytes(name), value: bytes(to) } },
      }));
      const deletes = action.deletes.map((name) => ({
        request: { case: "requestDeleteRange" as const, value: { key: bytes(name) } },
      }));
      machine.apply({ txn: { success: [...puts, ...deletes] } });
      const alive = new Set(model.at(model.revision).map(({ key: name }) => name));
      model.write([
        ...action.puts.map(([name, to]) => ({ key: name, value: to })),
        ...action.deletes.filter((name) => alive.has(name)).map((name) => ({ key: name, value: undefined })),
      ]);
      return machine;
    }
    case "compact": {
      const revision = Math.max(1, Math.ceil(action.share * model.revision));
      const { fault } = machine.compact(revision);
      expect(fault).toBe(revision <= model.compactRevision ? "compacted" : undefined);
      model.compactRevision = Math.max(model.compactRevision, revision);
      return machine;
    }
    case "flush":
      machine.flush();
      return machine;
    case "restart":
    default:
      return machine.restarted();
  }
}

function toModelKeys({ kvs }: RangeResponse): ModelKey[] {
  return kvs.map((kv) => ({
    key: text(kv.key),
    value: text(kv.value),
    createRevision: Number(kv.createRevision),
    modRevision: Number(kv.modRevision),
    version: Number(kv.version),
  }));
}

function check(machine: TestMachine, model: KeyValueModel, queryRange: readonly [string, string], limit: number): void {
  expect(machine.machine.mvcc.currentRevision).toBe(model.revision);
  expect(machine.machine.mvcc.keyCount).toBe(model.at(model.revision).length);
  const request = { key: bytes(queryRange[0]), rangeEnd: bytes(queryRange[1]) };
  for (let revision = 1; revision <= model.revision; revision++) {
    const read = (extra: object): RangeResponse => machine.range({ ...request, revision: BigInt(revision), ...extra });
    if (revision < model.compactRevision) {
      expect(() => read({})).toThrow("compacted");
      continue;
    }
    const expected = model.at(revision).filter(({ key: name }) => inRange(name, queryRange));
    expect(toModelKeys(read({}))).toEqual(expected);
    const limited = read({ limit: BigInt(limit) });
    expect([toModelKeys(limited), limited.more, limited.count]).toEqual([
      expected.slice(0, limit),
      expected.length > limit,
      BigInt(expected.length),
    ]);
    const sorted = read({
      sortOrder: RangeRequest_SortOrder.DESCEND,
      sortTarget: RangeRequest_SortTarget.MOD,
      minModRevision: 3n,
    });
    const recent = expected.filter(({ modRevision }) => modRevision >= 3);
    expect(toModelKeys(sorted).map(({ modRevision }) => modRevision)).toEqual(
      recent.map(({ modRevision }) => modRevision).toSorted((a, b) => b - a),
    );
  }
  expect(() => machine.range({ ...request, revision: BigInt(model.revision + 1) })).toThrow("future-revision");
}

function formatEvent(event: Event): string {
  return `${event.kv?.modRevision} ${event.type === Event_EventType.DELETE ? "DELETE" : "PUT"} ${text(event.kv?.key)}`;
}

test("reads at every revision match a model that replays the whole history", async () => {
  await fc.assert(
    fc.property(
      fc.array(step, { maxLength: 40 }),
      range,
      fc.integer({ min: 1, max: 4 }),
      (steps, queryRange, limit) => {
        let machine = new TestMachine();
        const model = new KeyValueModel();
        for (const action of steps) machine = applyStep(machine, model, action);
        check(machine, model, queryRange, limit);
      },
    ),
    { numRuns: searchSize(300) },
  );
});

test("flushing and restarting at any point changes neither rows nor hashes", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      let interrupted = new TestMachine();
      const baseline = new TestMachine();
      const [interruptedModel, baselineModel] = [new KeyValueModel(), new KeyValueModel()];
      for (const action of steps) {
        interrupted = applyStep(interrupted, interruptedModel, action);
        if (action.kind !== "flush" && action.kind !== "restart") applyStep(baseline, baselineModel, action);
      }
      expect(interrupted.rows()).toEqual(baseline.rows());
      expect(interrupted.hashAll("everything")).toBe(baseline.hashAll("everything"));
      expect(interrupted.hashKv()).toEqual(baseline.hashKv());
      expect(interrupted.machine.sizes.dbSizeInUse).toBe(baseline.machine.sizes.dbSizeInUse);
    }),
    { numRuns: searchSize(200) },
  );
});

test("live events and events read from history both match the model", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), fc.integer({ min: 1, max: 20 }), (steps, from) => {
      let machine = new TestMachine();
      const model = new KeyValueModel();
      const live: string[] = [];
      const watcher = {
        key: bytes("\0"),
        rangeEnd: bytes("\0"),
        noPut: false,
        noDelete: false,
        minRevision: 0,
        deliver: (events: readonly Event[]) => {
          for (const event of events) live.push(formatEvent(event));
        },
        deferToHistory: () => undefined,
      };
      machine.machine.watchHub.add(watcher);
      for (const action of steps) {
        if (action.kind === "compact") continue;
        const next = applyStep(machine, model, action);
        if (next !== machine) next.machine.watchHub.add(watcher);
        machine = next;
      }
      expect(live).toEqual(model.events(0));
      const read: string[] = [];
      const history = new HistoryEvents(
        [watcher],
        (_reader, events, revision) => {
          if (revision >= from) read.push(...events.map(formatEvent));
        },
        () => expect.unreachable(),
      );
      const { from: first, to } = bucketRange("key");
      const keyRows = machine.rows().filter(([storeKey]) => storeKey[0] === first[0] && storeKey[0]! < to![0]!);
      runToCompletion(history.addRows(keyRows));
      runToCompletion(history.finish());
      expect(read).toEqual(model.events(from));
    }),
    { numRuns: searchSize(100) },
  );
});
