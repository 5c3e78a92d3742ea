import { create, fromBinary } from "@bufbuild/protobuf";
import type { MessageInitShape } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { beforeEach, describe, expect, test } from "vitest";
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmResponseSchema,
  AlarmType,
  Compare_CompareResult as Result,
  Compare_CompareTarget as Target,
  DeleteRangeResponseSchema,
  LeaseGrantResponseSchema,
  PutResponseSchema,
  RangeRequestSchema,
  RangeRequest_SortOrder as Order,
  RangeRequest_SortTarget as SortTarget,
  TxnRequestSchema,
  TxnResponseSchema,
} from "#/server/lib/proto/gen/rpc_pb.js";
import type { CompareSchema, DeleteRangeResponse, RangeResponse, TxnResponse } from "#/server/lib/proto/gen/rpc_pb.js";
import { toWatchEvent } from "#/server/state/mvcc/events.ts";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { must } from "#/server/lib/base/assert.ts";
import { EntryFailure } from "#/server/state/apply/entry-failure.ts";
import type { TxnWireResponse } from "#/server/state/apply/txn-wire-response.ts";
import { readRange } from "#/server/state/mvcc/range-wire-response.ts";
import { planRange } from "#/server/state/mvcc/range-plan.ts";
import { InternalRaftRequestSchema, type InternalRaftRequest } from "#/server/lib/proto/gen/raft_internal_pb.js";
import { decodeRecord } from "#/server/state/mvcc/record-codec.ts";
import { KEY_PREFIX } from "#/server/storage/backend/buckets.ts";
import { bytes, TestMachine, text } from "#/test/support/storage/test-machine.ts";
import type { RequestInit } from "#/test/support/storage/test-machine.ts";

type Txn = MessageInitShape<typeof TxnRequestSchema>;
type CompareInit = MessageInitShape<typeof CompareSchema>;

let member: TestMachine;

beforeEach(() => {
  member = new TestMachine();
});

function putOp(key: string, value: string, extra: object = {}) {
  return { request: { case: "requestPut" as const, value: { key: bytes(key), value: bytes(value), ...extra } } };
}

function rangeOp(key: string, extra: object = {}) {
  return { request: { case: "requestRange" as const, value: { key: bytes(key), ...extra } } };
}

function deleteOp(key: string, rangeEnd = "") {
  return {
    request: { case: "requestDeleteRange" as const, value: { key: bytes(key), rangeEnd: bytes(rangeEnd) } },
  };
}

function txnOp(value: Txn) {
  return { request: { case: "requestTxn" as const, value } };
}

function txn(init: Txn): TxnResponse {
  return member.applyAndGetResponse(TxnResponseSchema, { txn: init });
}

function keys({ kvs }: RangeResponse): string[] {
  return kvs.map(({ key }) => text(key));
}

function rangeAll(extra: object = {}): RangeResponse {
  return member.range({ key: bytes("\0"), rangeEnd: bytes("\0"), ...extra });
}

describe("range", () => {
  beforeEach(() => {
    // Writes revisions 2 to 6. Key `a` ends up at version 2.
    for (const [key, value] of [
      ["a", "9"],
      ["b", "7"],
      ["c", "8"],
      ["a", "1"],
      ["d", "5"],
    ] as const) {
      member.put(key, value);
    }
  });

  test.each<[string, object, string[]]>([
    ["one key", { key: bytes("b") }, ["b"]],
    ["a missing key", { key: bytes("x") }, []],
    ["a half-open range", { key: bytes("a"), rangeEnd: bytes("c") }, ["a", "b"]],
    ["all keys from a given key", { key: bytes("b"), rangeEnd: bytes("\0") }, ["b", "c", "d"]],
    ["everything", { key: bytes("\0"), rangeEnd: bytes("\0") }, ["a", "b", "c", "d"]],
    ["nothing if the range end is before the key", { key: bytes("c"), rangeEnd: bytes("a") }, []],
    ["a past revision", { key: bytes("a"), rangeEnd: bytes("\0"), revision: 3n }, ["a", "b"]],
    [
      "keys in descending order",
      { key: bytes("a"), rangeEnd: bytes("\0"), sortOrder: Order.DESCEND },
      ["d", "c", "b", "a"],
    ],
    [
      "keys sorted by value",
      { key: bytes("a"), rangeEnd: bytes("\0"), sortTarget: SortTarget.VALUE },
      ["a", "d", "b", "c"],
    ],
    [
      "keys sorted by descending value, with a limit",
      { key: bytes("a"), rangeEnd: bytes("\0"), sortTarget: SortTarget.VALUE, sortOrder: Order.DESCEND, limit: 2n },
      ["c", "b"],
    ],
    [
      "keys sorted by mod revision",
      { key: bytes("a"), rangeEnd: bytes("\0"), sortTarget: SortTarget.MOD },
      ["b", "c", "a", "d"],
    ],
    [
      "keys sorted by create revision",
      { key: bytes("a"), rangeEnd: bytes("\0"), sortTarget: SortTarget.CREATE },
      ["a", "b", "c", "d"],
    ],
    [
      "keys sorted by descending version",
      { key: bytes("a"), rangeEnd: bytes("\0"), sortTarget: SortTarget.VERSION, sortOrder: Order.DESCEND },
      ["a", "b", "c", "d"],
    ],
    [
      "keys with a minimum mod revision",
      { key: bytes("a"), rangeEnd: bytes("\0"), minModRevision: 4n },
      ["a", "c", "d"],
    ],
    ["keys with a maximum mod revision", { key: bytes("a"), rangeEnd: bytes("\0"), maxModRevision: 4n }, ["b", "c"]],
    [
      "keys with a minimum create revision",
      { key: bytes("a"), rangeEnd: bytes("\0"), minCreateRevision: 4n },
      ["c", "d"],
    ],
    [
      "keys with a maximum create revision",
      { key: bytes("a"), rangeEnd: bytes("\0"), maxCreateRevision: 3n },
      ["a", "b"],
    ],
  ])("reads %s", (_what, request, expected) => {
    expect(keys(member.range(request))).toEqual(expected);
  });

  test("counts all keys in the range, regardless of limit and filters", () => {
    const limited = rangeAll({ limit: 2n });
    expect([keys(limited), limited.more, limited.count]).toEqual([["a", "b"], true, 4n]);
    const filtered = rangeAll({ minModRevision: 4n, limit: 2n });
    expect([keys(filtered), filtered.more, filtered.count]).toEqual([["a", "c"], true, 4n]);
    const exact = rangeAll({ limit: 4n });
    expect([exact.more, exact.count]).toEqual([false, 4n]);
    const counted = rangeAll({ countOnly: true, limit: 1n });
    expect([counted.kvs, counted.more, counted.count]).toEqual([[], false, 4n]);
    expect(rangeAll({ limit: -1n }).kvs).toHaveLength(4);
  });

  test("keysOnly omits only the value", () => {
    const [kv] = member.range({ key: bytes("a"), keysOnly: true }).kvs;
    expect(kv).toMatchObject({ createRevision: 2n, modRevision: 5n, version: 2n });
    expect(text(kv?.value)).toBe("");
    expect(text(member.range({ key: bytes("a") }).kvs[0]?.value)).toBe("1");
  });

  test("the header has the current revision, even for a read of a past revision", () => {
    expect(member.range({ key: bytes("a"), revision: 2n }).header?.revision).toBe(6n);
    expect(() => member.range({ key: bytes("a"), revision: 7n })).toThrow("future-revision");
    expect(keys(member.range({ key: bytes("a"), revision: -1n }))).toEqual(["a"]);
  });

  test("a read that runs in time slices does not see concurrent writes", () => {
    for (let i = 0; i < 25_000; i++) member.put(`n/${String(i).padStart(6, "0")}`, "x");
    const request = create(RangeRequestSchema, { key: bytes("n/"), rangeEnd: bytes("n0") });
    let pauses = 0;
    const response = member.run(readRange(member.machine.mvcc, member.machine.mvcc, request), () => {
      pauses++;
      member.put("n/00000x", "late");
      member.delete("n/020000");
    });
    expect([response.count, response.kvs.length]).toEqual([25_000n, 25_000]);
    expect(pauses).toBeGreaterThan(4);
  });

  test("a read fails if its revision is compacted between slices", () => {
    for (let i = 0; i < 11_000; i++) member.put(`n/${i}`, "x");
    const request = create(RangeRequestSchema, { key: bytes("\0"), rangeEnd: bytes("\0"), revision: 5n });
    const plan = planRange(member.machine.mvcc, request);
    plan.next();
    member.compact(100);
    expect(() => plan.next()).toThrow("compacted");
  });
});

describe("put", () => {
  test("a put increments the revision and the version, and keeps the create revision", () => {
    member.put("a", "1");
    const { revision, changes } = member.put("a", "2");
    expect(revision).toBe(3);
    expect(toWatchEvent(changes[0]!).kv).toMatchObject({ createRevision: 2n, modRevision: 3n, version: 2n });
    member.delete("a");
    member.put("a", "3");
    expect(member.range({ key: bytes("a") }).kvs[0]).toMatchObject({ createRevision: 5n, version: 1n });
  });

  test("a put returns the new revision and, if requested, the previous value", () => {
    member.put("a", "1");
    const response = member.applyAndGetResponse(PutResponseSchema, {
      put: { key: bytes("a"), value: bytes("2"), prevKv: true },
    });
    expect(response.header?.revision).toBe(3n);
    expect(text(response.prevKv?.value)).toBe("1");
    expect(
      member.applyAndGetResponse(PutResponseSchema, { put: { key: bytes("b"), prevKv: true } }).prevKv,
    ).toBeUndefined();
  });

  test.each<[string, object, string]>([
    ["an unknown lease", { lease: 7n }, "lease-not-found"],
    ["ignoreValue on a missing key", { ignoreValue: true }, "key-not-found"],
    ["ignoreLease on a missing key", { ignoreLease: true }, "key-not-found"],
  ])("a put with %s is rejected and changes nothing", (_what, extra, fault) => {
    const outcome = member.apply({ put: { key: bytes("a"), ...extra } });
    expect(outcome).toMatchObject({ fault, response: undefined, changes: [], revision: 1, index: 1 });
    expect(member.machine.consistentIndex).toBe(1);
  });

  test("a put honors ignoreValue and ignoreLease, even if the record is not cached", () => {
    member = new TestMachine({ valueCacheBytes: 0 });
    member.apply({ leaseGrant: { ID: 7n, TTL: 60n } });
    member.put("a", "kept", 7n);
    member.flush();
    member.apply({ put: { key: bytes("a"), ignoreValue: true } });
    expect(member.range({ key: bytes("a") }).kvs[0]).toMatchObject({ value: bytes("kept"), lease: 0n, version: 2n });
    member.put("a", "x", 7n);
    member.apply({ put: { key: bytes("a"), value: bytes("new"), ignoreLease: true } });
    expect(member.range({ key: bytes("a") }).kvs[0]).toMatchObject({ value: bytes("new"), lease: 7n });
  });
});

describe("delete", () => {
  test("a delete removes a range in one revision, in key order, and returns the count", () => {
    for (const key of ["b", "a", "c"]) member.put(key, key);
    const outcome = member.apply({ deleteRange: { key: bytes("a"), rangeEnd: bytes("c"), prevKv: true } });
    const response = member.resolve(outcome.response!) as DeleteRangeResponse;
    expect([response.deleted, response.header?.revision]).toEqual([2n, 5n]);
    expect(response.prevKvs.map(({ value }) => text(value))).toEqual(["a", "b"]);
    expect(outcome.changes.map(toWatchEvent).map(({ kv }) => [text(kv?.key), kv?.modRevision, kv?.version])).toEqual([
      ["a", 5n, 0n],
      ["b", 5n, 0n],
    ]);
  });

  test("a delete creates no revision if no key matches", () => {
    member.put("a", "1");
    const response = member.applyAndGetResponse(DeleteRangeResponseSchema, {
      deleteRange: { key: bytes("x"), rangeEnd: bytes("\0") },
    });
    expect([response.deleted, response.header?.revision]).toEqual([0n, 2n]);
  });
});

describe("compares", () => {
  const a = bytes("a");
  beforeEach(() => {
    member.apply({ leaseGrant: { ID: 7n, TTL: 60n } });
    member.put("a", "old");
    member.put("a", "val", 7n); // create revision 2, mod revision 3, version 2
    member.put("b", "val"); // create revision 4
  });

  test.each<[string, CompareInit, boolean]>([
    ["version", { key: a, target: Target.VERSION, targetUnion: { case: "version", value: 2n } }, true],
    ["create revision", { key: a, target: Target.CREATE, targetUnion: { case: "createRevision", value: 2n } }, true],
    ["mod revision", { key: a, target: Target.MOD, targetUnion: { case: "modRevision", value: 2n } }, false],
    ["lease", { key: a, target: Target.LEASE, targetUnion: { case: "lease", value: 7n } }, true],
    ["value", { key: a, target: Target.VALUE, targetUnion: { case: "value", value: bytes("val") } }, true],
    [
      "a value with GREATER",
      { key: a, target: Target.VALUE, result: Result.GREATER, targetUnion: { case: "value", value: bytes("vak") } },
      true,
    ],
    [
      "a mod revision with LESS",
      { key: a, target: Target.MOD, result: Result.LESS, targetUnion: { case: "modRevision", value: 3n } },
      false,
    ],
    [
      "a mod revision with NOT_EQUAL",
      { key: a, target: Target.MOD, result: Result.NOT_EQUAL, targetUnion: { case: "modRevision", value: 3n } },
      false,
    ],
    ["a missing key's version", { key: bytes("x"), target: Target.VERSION }, true],
    ["a missing key's value", { key: bytes("x"), target: Target.VALUE }, false],
    [
      "a missing key's value with NOT_EQUAL",
      { key: bytes("x"), target: Target.VALUE, result: Result.NOT_EQUAL },
      false,
    ],
    ["an unset operand, which counts as zero", { key: a, target: Target.VERSION }, false],
    ["an unknown operator, which succeeds", { key: a, target: Target.VERSION, result: 9 as Result }, true],
    [
      "a range in which all keys match",
      { key: a, rangeEnd: bytes("c"), target: Target.VALUE, targetUnion: { case: "value", value: bytes("val") } },
      true,
    ],
    [
      "a range in which one key does not match",
      { key: a, rangeEnd: bytes("\0"), target: Target.VERSION, targetUnion: { case: "version", value: 2n } },
      false,
    ],
  ])("evaluates a compare of %s", (_what, compare, expected) => {
    expect(txn({ compare: [compare] }).succeeded).toBe(expected);
    member.flush();
    expect(member.restarted().applyAndGetResponse(TxnResponseSchema, { txn: { compare: [compare] } }).succeeded).toBe(
      expected,
    );
  });
});

describe("txn", () => {
  test("a txn without compares succeeds, and an empty branch creates no revision", () => {
    expect(txn({})).toMatchObject({ succeeded: true, responses: [], header: { revision: 1n } });
  });

  test("reads see earlier writes, each response carries its revision, and all changes share one revision", () => {
    const outcome = member.apply({
      txn: {
        success: [rangeOp("a"), putOp("a", "1"), rangeOp("a"), putOp("b", "2"), deleteOp("a"), rangeOp("a")],
      },
    });
    const { header, responses } = member.resolve(outcome.response!) as TxnResponse;
    expect(header?.revision).toBe(2n);
    const summaries = responses.map(({ response }) =>
      response.case === "responseRange"
        ? [response.value.header?.revision, response.value.count]
        : [
            response.case === "responsePut" || response.case === "responseDeleteRange"
              ? response.value.header?.revision
              : 0n,
          ],
    );
    expect(summaries).toEqual([[1n, 0n], [2n], [2n, 1n], [2n], [2n], [2n, 0n]]);
    expect(outcome.changes.map(toWatchEvent).map(({ kv }) => kv?.modRevision)).toEqual([2n, 2n, 2n]);
    member.flush();
    expect(
      member
        .rows()
        .filter(([key]) => key[0] === 0x15)
        .map(([key]) => [key[16 + 1], key.length]),
    ).toEqual([
      [0, 18],
      [1, 18],
      [2, 19],
    ]);
  });

  test("single-key puts and deletions report their revision and deleted count, both before and after encoding", () => {
    const nested = txnOp({ success: [deleteOp("a"), deleteOp("a"), putOp("b", "2")] });
    const outcome = member.apply({ txn: { success: [deleteOp("a"), putOp("a", "1"), nested, deleteOp("b")] } });
    const wireResponse = member.resolve(outcome.response!) as TxnWireResponse;
    const summarize = ({ responses }: TxnResponse): unknown[] =>
      responses.map(({ response }) => {
        if (response.case === "responseTxn") return summarize(response.value);
        const deleted = response.case === "responseDeleteRange" ? response.value.deleted : undefined;
        return [response.value?.header?.revision, deleted];
      });
    const expected = [
      [1n, 0n],
      [2n, undefined],
      [
        [2n, 1n],
        [2n, 0n],
        [2n, undefined],
      ],
      [2n, 1n],
    ];
    expect(summarize(wireResponse)).toEqual(expected);
    expect(summarize(fromBinary(TxnResponseSchema, wireResponse.takeEncoded()))).toEqual(expected);
  });

  test("nested compares are evaluated before anything is written", () => {
    const inner = txnOp({
      compare: [{ key: bytes("a"), target: Target.VERSION, result: Result.GREATER }],
      success: [putOp("inner", "yes")],
      failure: [putOp("inner", "no")],
    });
    const { responses } = txn({ success: [putOp("a", "1"), inner, inner] });
    expect(text(member.range({ key: bytes("inner") }).kvs[0]?.value)).toBe("no");
    expect(responses[1]?.response).toMatchObject({
      case: "responseTxn",
      value: { succeeded: false, header: { revision: 0n } },
    });
  });

  test.each<[string, Txn["success"], string]>([
    ["a read of a future revision", [putOp("a", "1"), rangeOp("a", { revision: 99n })], "future-revision"],
    ["a read of a compacted revision", [putOp("a", "1"), rangeOp("a", { revision: 1n })], "compacted"],
    ["an unknown lease", [putOp("a", "1"), putOp("b", "1", { lease: 9n })], "lease-not-found"],
    ["ignoreValue on a missing key", [putOp("x", "1"), putOp("y", "", { ignoreValue: true })], "key-not-found"],
    [
      "an error in a nested txn",
      [putOp("a", "1"), txnOp({ success: [rangeOp("a", { revision: 99n })] })],
      "future-revision",
    ],
  ])("%s fails the whole txn", (_what, success, fault) => {
    member.put("k", "1");
    member.put("k", "2");
    member.compact(3);
    expect(member.apply({ txn: { success } as Txn })).toMatchObject({ fault, changes: [], revision: 3 });
    expect(keys(rangeAll())).toEqual(["k"]);
  });

  test("ignoreValue requires the key to exist before the txn", () => {
    const success = [putOp("a", "1"), putOp("a", "", { ignoreValue: true })];
    expect(member.apply({ txn: { success } }).fault).toBe("key-not-found");
  });

  test("an empty operation gets an empty response", () => {
    expect(txn({ success: [{ request: { case: undefined } }] }).responses[0]?.response.case).toBeUndefined();
  });

  test("a member skips a txn's ranges if no client is waiting, and reaches the same state", () => {
    const nested = { request: { case: "requestTxn" as const, value: { success: [rangeOp("a")] } } };
    const request: RequestInit = { txn: { success: [putOp("a", "1"), rangeOp("a"), nested] } };
    const other = new TestMachine();
    member.apply(request, true);
    const { response } = other.apply(request, false);
    const { responses } = other.resolve(must(response)) as TxnResponse;
    expect(responses.map((part) => part.response.case)).toEqual(["responsePut", undefined, "responseTxn"]);
    const { value } = must(responses[2]).response;
    expect((value as TxnResponse).responses.map((part) => part.response.case)).toEqual([undefined]);
    expect(other.hashAll("everything")).toBe(member.hashAll("everything"));
  });

  test("the revisions of skipped ranges are still checked, so that a txn fails on all members or on none", () => {
    const future = { request: { case: "requestRange" as const, value: { key: bytes("a"), revision: 99n } } };
    const request: RequestInit = { txn: { success: [putOp("a", "1"), future] } };
    expect([member.apply(request, true).fault, member.apply(request, false).fault]).toEqual([
      "future-revision",
      "future-revision",
    ]);
  });

  test("a read-only txn runs without a log entry", () => {
    member.put("a", "1");
    const request = create(TxnRequestSchema, {
      compare: [{ key: bytes("a"), target: Target.VALUE, targetUnion: { case: "value", value: bytes("1") } }],
      success: [rangeOp("a"), rangeOp("b")],
    });
    const response = member.run(member.machine.readTxn(request));
    expect([response.succeeded, response.header?.revision, response.responses.length]).toEqual([true, 2n, 2]);
  });

  test("repeated large ranges fail the response with response-too-large, and the writes still apply", () => {
    member.put("large", "x".repeat(8 * 1024 * 1024));
    const success = Array.from({ length: 200 }, () => rangeOp("large"));
    expect(() => member.run(member.machine.readTxn(create(TxnRequestSchema, { success })))).toThrow(
      "response-too-large",
    );
    const { fault, response } = member.apply({ txn: { success: [...success, putOp("after", "1")] } }, true);
    expect(fault).toBeUndefined();
    expect(() => member.resolve(must(response))).toThrow("response-too-large");
    expect(member.range({ key: bytes("after") }).count).toBe(1n);
  });
});

const KEY_COUNT = 3000;

function nthKey(index: number): string {
  return `n/${String(index).padStart(5, "0")}`;
}

function nextEntry(): { readonly index: number; readonly term: number } {
  return { index: member.machine.consistentIndex + 1, term: member.term };
}

function toRaftRequest(init: RequestInit): InternalRaftRequest {
  return create(InternalRaftRequestSchema, init);
}

describe("a large entry", () => {
  beforeEach(() => {
    for (let index = 0; index < KEY_COUNT; index++) member.put(nthKey(index), String(index));
  });

  test("a large entry is invisible until it is fully applied: reads, revision, size and hash stay unchanged", () => {
    const before = {
      revision: member.machine.mvcc.currentRevision,
      hash: member.hashKv().hash,
      size: member.machine.sizes.dbSizeInUse,
    };
    let pauses = 0;
    const applying = member.machine.apply(
      nextEntry(),
      toRaftRequest({ deleteRange: { key: bytes("n/"), rangeEnd: bytes("n0") } }),
      {
        nowMs: 0,
        hasWaitingRequest: true,
      },
    );
    const outcome = member.run(applying, () => {
      pauses++;
      const { mvcc, sizes, consistentIndex } = member.machine;
      expect([mvcc.currentRevision, sizes.dbSizeInUse, consistentIndex]).toEqual([
        before.revision,
        before.size,
        KEY_COUNT,
      ]);
      expect(member.range({ key: bytes("n/"), rangeEnd: bytes("n0"), countOnly: true }).count).toBe(BigInt(KEY_COUNT));
      if (pauses % 3 === 0) expect(member.hashKv().hash).toBe(before.hash);
    });
    expect(pauses).toBeGreaterThan(5);
    expect(outcome.changes).toHaveLength(KEY_COUNT);
    expect(rangeAll({ countOnly: true }).count).toBe(0n);
    expect(member.machine.consistentIndex).toBe(KEY_COUNT + 1);
  });

  test("a large entry fails atomically if one of its operations cannot be read", () => {
    const before = member.hashAll("everything");
    const request = toRaftRequest({ txn: { success: [deleteOp("n/", "n0"), putOp("x", "1")] } });
    const second = request.txn?.success[1];
    Object.defineProperty(must(second), "request", {
      get() {
        throw new Error("a planted fault");
      },
    });
    expect(() => member.run(member.machine.apply(nextEntry(), request, { nowMs: 0, hasWaitingRequest: true }))).toThrow(
      EntryFailure,
    );
    expect(member.hashAll("everything")).toBe(before);
    expect(rangeAll({ countOnly: true }).count).toBe(BigInt(KEY_COUNT));
  });

  test("a compare checks every value in a large range, and fails if one does not match", () => {
    member.flush();
    const compare = { key: bytes("n/"), rangeEnd: bytes("n0"), target: Target.VALUE, result: Result.NOT_EQUAL };
    const matchesNoValue = { ...compare, targetUnion: { case: "value" as const, value: bytes("none") } };
    expect(txn({ compare: [matchesNoValue] }).succeeded).toBe(true);
    const matchesOneValue = { ...compare, targetUnion: { case: "value" as const, value: bytes("7") } };
    expect(txn({ success: [txnOp({ compare: [matchesOneValue], failure: [putOp("x", "1")] })] }).succeeded).toBe(true);
    expect(keys(member.range({ key: bytes("x") }))).toEqual(["x"]);
  });

  test("a read-only txn sees one revision despite writes between its slices", () => {
    const range = rangeOp("n/", { rangeEnd: bytes("n0"), countOnly: true });
    const wide = rangeOp("n/", { rangeEnd: bytes("n0") });
    let pauses = 0;
    const { responses } = member.run(
      member.machine.readTxn(create(TxnRequestSchema, { success: [wide, range, wide, range] })),
      () => {
        pauses++;
        member.delete(nthKey(pauses));
      },
    );
    const counts = responses.map(({ response }) => response.case === "responseRange" && response.value.count);
    expect(counts).toEqual([KEY_COUNT, KEY_COUNT, KEY_COUNT, KEY_COUNT].map(BigInt));
    expect(pauses).toBeGreaterThan(3);
  });
});

const leasesOf = ({ responses }) =>
  responses
    .filter(({ response }) => response.case === "responseRange")
    .map(({ response }) => response.value.kvs.map(({ key, lease }) => `${text(key)}${lease}`).join(" "));

const move = (key) => putOp(key, "2", { lease: 2n });

describe("a range without values in a transaction", () => {
  const listKeys = rangeOp("a", { rangeEnd: bytes("z"), keysOnly: true });
  test("reads no record, in a write and in a read-only transaction", () => {
    for (const key of ["a", "b"]) member.put(key, "x".repeat(10_000));
    member.flush();
    member.fetch = () => expect.unreachable("a record is read");
    const read = member.run(member.machine.readTxn(create(TxnRequestSchema, { success: [listKeys] })));
    expect([read, txn({ success: [putOp("0", "1"), listKeys] })].flatMap(leasesOf)).toEqual(["a0 b0", "a0 b0"]);
  });

  test("has the leases of its place in the transaction, whatever is written before the response is built", () => {
    for (const ID of [1n, 2n, 3n]) member.apply({ leaseGrant: { ID, TTL: 60n } });
    for (const key of ["a", "b", "c", "d"]) member.put(key, "1", 1n);
    const success = [listKeys, move("a"), listKeys, move("b"), deleteOp("c"), listKeys];
    const { response } = member.apply({ txn: { success } });
    for (const key of ["a", "d"]) member.put(key, "3", 3n);
    expect(leasesOf(member.resolve(response))).toEqual(["a1 b1 c1 d1", "a2 b1 c1 d1", "a2 b2 d1"]);
  });

  test("counts the records that it reads for their leases toward the transaction's limit", () => {
    member.put("a", "x".repeat(8 * 1024 * 1024));
    member.put("a", "");
    const success = Array.from({ length: 200 }, () => rangeOp("a", { keysOnly: true, revision: 2n }));
    expect(() => txn({ success })).toThrow("response-too-large");
  });
});

describe("a transaction sees its own writes", () => {
  test("a range merges the transaction's earlier writes with the existing keys", () => {
    for (const key of ["a", "c", "e"]) member.put(key, "1");
    const range = rangeOp("a", { rangeEnd: bytes("z") });
    const success = [putOp("b", "2"), range, deleteOp("c", "d"), putOp("f", "2"), range, deleteOp("a"), range];
    const found = txn({ success }).responses.flatMap(({ response }) =>
      response.case === "responseRange" ? [keys(response.value).join("")] : [],
    );
    expect(found).toEqual(["abce", "abef", "bef"]);
    expect(keys(rangeAll())).toEqual(["b", "e", "f"]);
  });

  test("a nested txn can delete keys that an earlier nested txn put", () => {
    member.put("a", "0");
    const nested = [txnOp({ success: [putOp("a", "1"), putOp("b", "1")] }), txnOp({ success: [deleteOp("a", "c")] })];
    const { responses } = txn({ success: nested });
    expect(responses[1]?.response).toMatchObject({
      value: { responses: [{ response: { value: { deleted: 2n } } }] },
    });
    expect(keys(rangeAll())).toEqual([]);
    expect(member.range({ key: bytes("a"), revision: 2n }).kvs).toHaveLength(1);
    expect(member.restarted().hashKv().hash).toBe(member.hashKv().hash);
  });
});

describe("compaction", () => {
  beforeEach(() => {
    for (const value of ["1", "2", "3"]) member.put("a", value);
    member.put("b", "1");
    member.delete("b"); // revision 6
  });

  test("a compaction rejects reads below its revision, allows reads at it, and keeps tombstones at it until the next compaction", () => {
    expect(member.compact(6)).toMatchObject({
      fault: undefined,
      applyEvents: [{ kind: "compaction-scheduled", revision: 6, previousRevision: -1, isPhysical: true }],
    });
    expect(keys(rangeAll({ revision: 6n }))).toEqual(["a"]);
    expect(() => rangeAll({ revision: 5n })).toThrow("compacted");
    const storedRevisions = (): number[] =>
      member
        .rows()
        .filter(([key]) => key[0] === 0x15)
        .map(([key]) => key[8]!);
    expect(storedRevisions()).toEqual([4, 6]);
    member.put("c", "1");
    member.compact(7);
    expect(storedRevisions()).toEqual([4, 7]);
  });

  test.each([
    [4, "compacted"],
    [3, "compacted"],
    [0, "compacted"],
    [7, "future-revision"],
  ])("a compaction to revision %i after a compaction to 4 is rejected with %s", (revision, fault) => {
    member.compact(4);
    expect(member.compact(revision)).toMatchObject({ fault, applyEvents: [] });
  });

  test("an interrupted compaction resumes after a restart", () => {
    member.apply({ compaction: { revision: 6n } });
    const restarted = member.restarted();
    const { mvcc } = restarted.machine;
    expect(mvcc.compactionJobs).toEqual([{ revision: 6, previousRevision: -1, isResumed: true }]);
    expect([mvcc.compactRevision, mvcc.currentRevision]).toEqual([6, 6]);
    restarted.finishCompactions();
    expect(restarted.restarted().machine.mvcc.compactionJobs).toEqual([]);
    expect(restarted.rows().filter(([key]) => key[0] === 0x15)).toHaveLength(2);
  });

  test("a store without records starts at the revision of its last compaction", () => {
    const empty = new TestMachine();
    const revision = Buffer.from("00000000000000095f0000000000000000", "hex");
    for (const name of ["scheduledCompactRev", "finishedCompactRev"]) {
      empty.write([{ key: Buffer.concat([Buffer.of(0x19), Buffer.from(name)]), value: revision }]);
    }
    const { mvcc } = empty.restarted().machine;
    expect([mvcc.currentRevision, mvcc.compactRevision, mvcc.compactionJobs]).toEqual([9, 9, []]);
  });

  test("a compaction accepts the empty row that a revision bump leaves behind", () => {
    member.flush();
    const bumped = Buffer.from("1500000000000003e85f0000000000000000", "hex");
    member.write([
      { key: bumped, value: new Uint8Array() },
      { key: Buffer.concat([Buffer.of(0x19), Buffer.from("scheduledCompactRev")]), value: bumped.subarray(1) },
    ]);
    const restarted = member.restarted();
    restarted.finishCompactions();
    expect(restarted.machine.mvcc.currentRevision).toBe(1000);
    expect(keys(restarted.range({ key: bytes("\0"), rangeEnd: bytes("\0") }))).toEqual(["a"]);
    expect(restarted.rows().filter(([key]) => key[0] === 0x15)).toHaveLength(2);
  });
});

describe("leases", () => {
  test("a revoke deletes the keys in order in one revision, then the lease", () => {
    expect(member.applyAndGetResponse(LeaseGrantResponseSchema, { leaseGrant: { ID: 5n, TTL: 1n } })).toMatchObject({
      ID: 5n,
      TTL: 2n,
    });
    for (const key of ["c", "a", "b"]) member.put(key, "x", 5n);
    member.put("b", "y"); // detaches the key from the lease
    const { changes, revision, applyEvents } = member.apply({ leaseRevoke: { ID: 5n } });
    expect([changes.map(({ name }) => name), revision]).toEqual([["a", "c"], 6]);
    expect(applyEvents).toEqual([{ kind: "lease-revoked", id: 5n }]);
    expect(member.apply({ leaseRevoke: { ID: 5n } })).toMatchObject({ fault: "lease-not-found", revision: 6 });
  });

  test("attachments survive a restart, and deleting a key detaches it", () => {
    member.apply({ leaseGrant: { ID: -5n, TTL: 100n } });
    member.put("a", "x", -5n);
    member.put("b", "x", -5n);
    member.delete("a");
    const restarted = member.restarted();
    expect(runToCompletion(restarted.machine.lessor.keysOf(-5n)).map(text)).toEqual(["b"]);
    expect(restarted.machine.lessor.lookup(-5n)?.ttlSeconds).toBe(100);
  });

  test("checkpoints record the remaining TTL", () => {
    member.apply({ leaseGrant: { ID: 5n, TTL: 600n } });
    member.apply({ leaseCheckpoint: { checkpoints: [{ ID: 5n, remainingTTL: 10n }] } });
    expect(member.machine.lessor.lookup(5n)?.remainingTtlSeconds).toBe(10);
    // As in etcd, the checkpoints that precede a missing lease are recorded.
    const checkpoints = [5n, 6n, 5n].map((ID, index) => ({ ID, remainingTTL: BigInt(20 + index) }));
    expect(member.apply({ leaseCheckpoint: { checkpoints } }).fault).toBe("lease-not-found");
    expect(member.machine.lessor.lookup(5n)?.remainingTtlSeconds).toBe(20);
  });
});

describe("alarms and quota", () => {
  const nospace = { memberID: 1n, alarm: AlarmType.NOSPACE };

  test("an alarm is raised, listed, kept across a restart and cleared", () => {
    const raised = member.apply({ alarm: { action: AlarmAction.ACTIVATE, ...nospace } });
    expect(raised.applyEvents).toMatchObject([{ kind: "alarm-raised", alarm: nospace }]);
    expect(member.apply({ alarm: { action: AlarmAction.ACTIVATE, ...nospace } }).applyEvents).toEqual([]);
    member = member.restarted();
    expect(
      member.applyAndGetResponse(AlarmResponseSchema, { alarm: { action: AlarmAction.GET } }).alarms,
    ).toMatchObject([nospace]);
    const cleared = member.applyAndGetResponse(AlarmResponseSchema, {
      alarm: { action: AlarmAction.DEACTIVATE, ...nospace },
    });
    expect(cleared.alarms).toMatchObject([nospace]);
    const clearedAgain = member.applyAndGetResponse(AlarmResponseSchema, {
      alarm: { action: AlarmAction.DEACTIVATE, ...nospace },
    });
    expect(clearedAgain.alarms).toEqual([]);
    expect(member.restarted().machine.alarms.list(AlarmType.NONE)).toEqual([]);
  });

  test.each<[string, RequestInit, string | undefined, string | undefined]>([
    ["put", { put: { key: bytes("a") } }, "no-space", "corrupt"],
    ["a txn with a put in any branch", { txn: { failure: [putOp("a", "1")] } }, "no-space", "corrupt"],
    ["lease grant", { leaseGrant: { ID: 9n, TTL: 5n } }, "no-space", "corrupt"],
    ["delete", { deleteRange: { key: bytes("a") } }, undefined, "corrupt"],
    ["range", { range: { key: bytes("a") } }, undefined, "corrupt"],
    ["compaction", { compaction: { revision: 2n } }, undefined, "corrupt"],
    ["lease revoke", { leaseRevoke: { ID: 5n } }, undefined, "corrupt"],
    ["setting the cluster version", { clusterVersionSet: { ver: "3.6.0" } }, undefined, undefined],
  ])(
    "%s has the expected result under the NOSPACE and CORRUPT alarms",
    (_what, request, underNoSpace, underCorrupt) => {
      for (const [alarm, fault] of [
        [AlarmType.NOSPACE, underNoSpace],
        [AlarmType.CORRUPT, underCorrupt],
      ] as const) {
        const machine = new TestMachine();
        machine.apply({ leaseGrant: { ID: 5n, TTL: 5n } });
        machine.put("k", "1");
        machine.apply({ alarm: { action: AlarmAction.ACTIVATE, memberID: 2n, alarm } });
        const outcome = machine.apply(request);
        expect(outcome.fault).toBe(fault);
        expect(outcome.applyEvents.some(({ kind }) => kind === "quota-exceeded")).toBe(false);
      }
    },
  );

  test("a small quota fills up as in etcd, and compaction with defragmentation frees space", () => {
    member = new TestMachine({ quotaBytes: 53_248 });
    expect(member.machine.sizes.dbSize).toBe(20_480);
    expect(member.put("1st", "a".repeat(64)).fault).toBeUndefined();
    let puts = 0;
    let outcome = member.put("2nd", "b".repeat(4096));
    for (; outcome.applyEvents.length === 0; puts++) outcome = member.put("2nd", "b".repeat(4096));
    expect(puts).toBeGreaterThan(2);
    expect(puts).toBeLessThan(10);
    expect(outcome).toMatchObject({ fault: undefined, applyEvents: [{ kind: "quota-exceeded" }] });
    // The write still takes effect and succeeds, because the other members apply it too.
    expect(outcome.changes).toHaveLength(1);
    member.apply({ alarm: { action: AlarmAction.ACTIVATE, memberID: 1n, alarm: AlarmType.NOSPACE } });
    expect(member.put("3rd", "c").fault).toBe("no-space");
    const { dbSize } = member.machine.sizes;
    member.compact(member.machine.mvcc.currentRevision);
    expect(member.machine.sizes.dbSize).toBe(dbSize);
    expect(member.machine.sizes.dbSizeInUse).toBeLessThan(dbSize);
    expect(member.restarted().machine.sizes.dbSize).toBe(dbSize);
    member.machine.defragment();
    expect(member.machine.sizes.dbSize).toBe(member.machine.sizes.dbSizeInUse);
    member.apply({ alarm: { action: AlarmAction.DEACTIVATE, memberID: 1n, alarm: AlarmType.NOSPACE } });
    expect(member.put("4th", "d".repeat(64)).fault).toBeUndefined();
    expect(member.restarted().machine.sizes.dbSize).toBe(member.machine.sizes.dbSize);
  });

  test("flushing a store that only grows writes no row that sorts before the key records", () => {
    member.flush();
    for (const key of ["a", "b", "c"]) {
      member.put(key, "v".repeat(10_000));
      const batch = runToCompletion(
        member.machine.seal({ index: member.machine.consistentIndex, term: 2, confState: undefined }),
      );
      member.machine.buffer.onFlushed();
      expect(batch.filter((row) => (row.key[0] ?? 0) < KEY_PREFIX)).toEqual([]);
    }
  });

  test("the size is the same after every restart, however the store has grown and shrunk", async () => {
    const step = fc.constantFrom("put", "put", "compact", "defragment", "flush", "restart");
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30, size: "max" }), (steps) => {
        member = new TestMachine();
        for (const kind of [...steps, "restart"]) {
          const { dbSize } = member.machine.sizes;
          if (kind === "put") member.put("a", "v".repeat(5000));
          else if (kind === "compact") member.compact(member.machine.mvcc.currentRevision);
          else if (kind === "defragment") member.machine.defragment();
          else if (kind === "flush") member.flush();
          else member = member.restarted();
          if (kind === "restart") expect(member.machine.sizes.dbSize).toBe(dbSize);
        }
      }),
    );
  });
});

describe("entries", () => {
  test("an empty entry and an entry of an unknown kind only advance the index", () => {
    member.run(member.machine.apply({ index: 5, term: 3 }, undefined, { nowMs: 0, hasWaitingRequest: false }));
    expect([member.machine.consistentIndex, member.machine.term]).toEqual([5, 3]);
    expect(member.apply({ downgradeVersionTest: { ver: "3.5.0" } })).toMatchObject({
      fault: undefined,
      response: undefined,
    });
    expect(member.machine.consistentIndex).toBe(6);
  });

  test("no entry is applied twice", () => {
    member.put("a", "1");
    const applyAgain = (): unknown =>
      member.run(member.machine.apply({ index: 1, term: 2 }, undefined, { nowMs: 0, hasWaitingRequest: false }));
    expect(applyAgain).toThrow("no entry is applied twice");
  });

  test("membership changes are reported, including those from the v2 requests of old logs", () => {
    const context = bytes('{"id":1,"peerURLs":["http://p:1"]}');
    member.machine.applyConfChange({ index: 1, term: 1 }, { id: 0n, type: 0, nodeId: 1n, context });
    const attributes = { memberID: 1n, memberAttributes: { name: "n1", clientUrls: ["http://c:1"] } };
    expect(member.apply({ clusterMemberAttrSet: attributes }).applyEvents).toMatchObject([
      { kind: "member-attributes-changed", member: { name: "n1", clientUrls: ["http://c:1"] } },
    ]);
    const v2 = { Method: "PUT", Path: "/0/members/1/attributes", Val: '{"name":"old","clientURLs":["http://o"]}' };
    expect(member.apply({ v2 }).applyEvents).toMatchObject([{ member: { name: "old", clientUrls: ["http://o"] } }]);
    expect(member.apply({ v2: { Method: "PUT", Path: "/0/version", Val: "3.5.0" } }).applyEvents).toMatchObject([
      { kind: "cluster-version-changed", version: "3.5.0" },
    ]);
    expect(member.apply({ downgradeInfoSet: { enabled: false, ver: "3.5.0" } }).applyEvents).toEqual([
      { kind: "downgrade-changed", downgrade: { isEnabled: false, targetVersion: "" } },
    ]);
    const restarted = member.restarted().machine;
    expect(restarted.membership.members).toEqual(member.machine.membership.members);
    expect([restarted.consistentIndex, restarted.term]).toEqual([5, 2]);
  });

  test("a rejected membership change is passed to Raft with node ID zero, and advances the index", () => {
    const change = { id: 7n, type: 1 as const, nodeId: 9n, context: undefined };
    expect(member.machine.applyConfChange({ index: 4, term: 1 }, change)).toEqual({
      index: 4,
      effective: { ...change, nodeId: 0n },
      fault: "member-not-found",
      applyEvents: [],
    });
    expect(member.machine.consistentIndex).toBe(4);
  });

  test("stores records in etcd's byte format", () => {
    member.put("a", "1");
    const [row] = member.rows().filter(([key]) => key[0] === 0x15);
    expect(Buffer.from(row![1]).toString("hex")).toBe("0a01611002180220012a0131");
    expect(text(decodeRecord(row![1]).value)).toBe("1");
  });
});
