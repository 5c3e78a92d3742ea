import { create, type MessageInitShape } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import {
  Compare_CompareResult as Result,
  Compare_CompareTarget as Target,
  CompareSchema,
  TxnRequestSchema,
  type TxnResponse,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { NO_ORIGIN, originWith } from "#/server/api/proxy/upstream/upstream.ts";
import type { UpstreamKv } from "#/server/api/proxy/upstream/upstream-kv.ts";
import { bytes } from "#/test/support/storage/test-machine.ts";
import { LeasedCluster } from "../leased-cluster.ts";
import { deleteOp, startLeasingProxies, put, putOp, read, readOp, valueIs } from "../leasing-fixtures.ts";

type TxnInit = MessageInitShape<typeof TxnRequestSchema>;

const runTxn = (kv: UpstreamKv, init: TxnInit, origin = NO_ORIGIN) => kv.txn(create(TxnRequestSchema, init), origin);

/**
 * Creates two proxies. A proxy that owns a key may serve it from its cache. The first proxy owns `a`, which has been
 * modified, and `b`, which does not exist. Neither proxy owns `c`.
 */
async function setUp() {
  const fixture = await startLeasingProxies();
  for (const value of ["0", "1"]) await put(fixture.cluster.direct, "a", value);
  await put(fixture.cluster.direct, "c", "1");
  for (const key of ["a", "b"]) await read(fixture.first.kv, key);
  const { first } = fixture;
  /** Runs a transaction on the first proxy and returns the calls that it made to the cluster. */
  const upstreamCallsFor = async (init: TxnInit, origin = NO_ORIGIN): Promise<readonly string[]> => {
    const callsBefore = first.calls.length;
    await runTxn(first.kv, init, origin).catch(() => undefined);
    return first.calls.slice(callsBefore);
  };
  return { ...fixture, upstreamCallsFor };
}

/** Drops the header fields that identify the responder, and keeps the revision. */
const comparable = ({ header, ...rest }: TxnResponse) => ({ ...rest, revision: header?.revision });

const NO_CALLS: readonly string[] = [];

test.each<readonly [what: string, txn: TxnInit]>([
  ["reads", { success: [readOp("a"), readOp("b"), readOp("a", { keysOnly: true })] }],
  ["only a true comparison", { compare: [valueIs("a", "1")] }],
  ["only a false comparison", { compare: [valueIs("a", "2")] }],
  ["a read-only branch", { compare: [valueIs("a", "1")], success: [readOp("a")], failure: [readOp("c")] }],
  [
    "a read-only branch and writes in the untaken branch",
    { compare: [valueIs("a", "2")], success: [putOp("a", "3"), deleteOp("c")], failure: [readOp("a")] },
  ],
  [
    "a false comparison followed by a comparison of a key that is not owned",
    { compare: [valueIs("b", "1"), valueIs("c", "1")] },
  ],
])("a transaction on owned keys with %s is served from the cache and matches the cluster", async (_label, txn) => {
  const { cluster, first, upstreamCallsFor } = await setUp();
  expect(await upstreamCallsFor(txn)).toEqual(NO_CALLS);
  expect(comparable(await runTxn(first.kv, txn))).toEqual(comparable(await runTxn(cluster.direct, txn)));
});

test.each<readonly [what: string, txn: TxnInit]>([
  ["no comparisons or operations", {}],
  ["a read of a key that is not owned", { success: [readOp("a"), readOp("c")] }],
  ["a comparison of a key that is not owned", { compare: [valueIs("c", "1")], success: [readOp("a")] }],
  ["a comparison of a range", { compare: [create(CompareSchema, { key: bytes("a"), rangeEnd: bytes("c") })] }],
  ["a read of a range", { success: [readOp("a", { rangeEnd: bytes("c") })] }],
  ["a read at an earlier revision", { success: [readOp("a", { revision: 2n })] }],
  ["a write in the chosen branch", { compare: [valueIs("a", "1")], success: [putOp("a", "2")] }],
  ["a nested transaction", { success: [{ request: { case: "requestTxn", value: { success: [readOp("a")] } } }] }],
  ["more operations than a cluster may allow", { success: Array.from({ length: 129 }, () => readOp("a")) }],
])("a transaction with %s goes to the cluster", async (_label, txn) => {
  const { upstreamCallsFor } = await setUp();
  expect(await upstreamCallsFor(txn)).toEqual(["txn"]);
});

test.each<readonly [what: string, txn: TxnInit]>([
  ["a key put twice", { success: [putOp("a", "3"), putOp("a", "4")] }],
  ["a key put and deleted", { success: [putOp("a", "3"), deleteOp("a")] }],
  ["a put without a key", { success: [putOp("", "3")] }],
  ["both a value and ignoreValue", { success: [putOp("a", "3", { ignoreValue: true })] }],
  ["both a lease and ignoreLease", { success: [putOp("a", "3", { ignoreLease: true, lease: 1n })] }],
  ["a delete without a key", { success: [deleteOp("")] }],
  ["a read without a key", { success: [readOp("")] }],
  ["an unknown sort order", { success: [readOp("a", { sortOrder: 9 })] }],
  ["an empty operation", { success: [{ request: { case: undefined } }] }],
  ["a comparison without a key", { compare: [valueIs("a", "2"), valueIs("", "1")] }],
])(
  "forwards a transaction with %s in a part that is not evaluated, so that the cluster can reject it",
  async (_label, txn) => {
    const { upstreamCallsFor } = await setUp();
    const calls = await upstreamCallsFor({ compare: [valueIs("a", "2")], failure: [readOp("a")], ...txn });
    expect(calls).not.toEqual(NO_CALLS);
  },
);

test("forwards an authenticated transaction to the cluster, which checks the user's permissions", async () => {
  const { upstreamCallsFor } = await setUp();
  expect(await upstreamCallsFor({ success: [readOp("a")] }, originWith({ token: "t" }))).toEqual(["txn"]);
});

test("a transaction sees a write that another proxy made to one of its keys", async () => {
  const { first, second } = await setUp();
  await put(second.kv, "a", "2");
  const { succeeded, responses } = await runTxn(first.kv, { compare: [valueIs("a", "2")], success: [readOp("b")] });
  expect([succeeded, responses.length]).toEqual([true, 1]);
});

test("forwards a transaction while a write to its key is in flight, and uses the cache afterward", async () => {
  const heldMessages: (() => void)[] = [];
  let isHeld = false;
  const pause = () => (isHeld ? new Promise<void>((resolve) => heldMessages.push(resolve)) : Promise.resolve());
  const cluster = new LeasedCluster();
  const proxy = cluster.proxy({ pause, watchPause: () => Promise.resolve() });
  onTestFinished(async () => {
    void proxy.close();
    await cluster.advance(10_000);
  });
  await cluster.advance(0);
  await read(proxy.kv, "a");
  isHeld = true;
  const write = put(proxy.kv, "a", "1");
  await cluster.advance(0);
  const callsBefore = proxy.calls.length;
  const concurrentTxn = runTxn(proxy.kv, { success: [readOp("a")] });
  await cluster.advance(0);
  expect(proxy.calls.slice(callsBefore)).toEqual(["txn"]);
  isHeld = false;
  for (const release of heldMessages.splice(0)) release();
  await Promise.all([write, concurrentTxn]);
  await runTxn(proxy.kv, { compare: [valueIs("a", "1")], success: [readOp("a")] });
  expect(proxy.calls).toHaveLength(callsBefore + 1);
});

test("cached transactions match the cluster for arbitrary comparisons and read options", async () => {
  const { cluster, first, upstreamCallsFor } = await setUp();
  const key = fc.constantFrom("a", "b");
  const small = fc.bigInt({ min: 0n, max: 5n });
  const targetUnion = fc.oneof(
    fc.record({ case: fc.constantFrom("version", "createRevision", "modRevision", "lease"), value: small }),
    fc.record({ case: fc.constant("value"), value: fc.constantFrom("", "0", "1", "2").map(bytes) }),
    fc.constant({ case: undefined }),
  );
  const compare = fc.record({
    key: key.map(bytes),
    target: fc.constantFrom(Target.VERSION, Target.CREATE, Target.MOD, Target.VALUE, Target.LEASE, 9 as Target),
    result: fc.constantFrom(Result.EQUAL, Result.GREATER, Result.LESS, Result.NOT_EQUAL, 9 as Result),
    targetUnion,
  });
  const bounds = { minModRevision: small, maxModRevision: small, minCreateRevision: small, maxCreateRevision: small };
  const options = fc.record({ ...bounds, keysOnly: fc.boolean(), countOnly: fc.boolean() }, { requiredKeys: [] });
  const reads = fc.array(
    fc.tuple(key, options).map(([name, readOptions]) => readOp(name, readOptions)),
    { maxLength: 3 },
  );
  const txn = fc.record({ compare: fc.array(compare, { minLength: 1, maxLength: 3 }), success: reads, failure: reads });
  await fc.assert(
    fc.property(txn, async (generated) => {
      const request = generated as TxnInit;
      expect(await upstreamCallsFor(request)).toEqual(NO_CALLS);
      expect(comparable(await runTxn(first.kv, request))).toEqual(comparable(await runTxn(cluster.direct, request)));
    }),
    { numRuns: 500 },
  );
});
