import { create } from "@bufbuild/protobuf";
import { describe, expect, test } from "vitest";
import { ACCESS_CHECK_MS } from "#/server/api/proxy/leasing/leasing-session.ts";
import type { Client } from "#/server/client/client.ts";
import { CompareSchema, type TxnResponse } from "#/server/lib/proto/gen/rpc_pb.js";
import { forAll } from "#/test/support/harness/lifetime.ts";
import { bytes, text } from "#/test/support/storage/test-machine.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { comparable } from "./comparable.ts";
import {
  countMemberRequests,
  startLeasingFixture,
  waitUntilOwned,
  put,
  read,
  type Implementations,
} from "./leasing-fixture.ts";
import type { RunningProxy } from "#/test/support/members/running-proxy.ts";

/**
 * The number of reads that must be served from the cache. A leasing proxy caches the keys that it owns, and records its
 * ownership under the leasing prefix.
 */
const CACHED_READS = 50;
/** Returns the maximum number of unrelated requests since a time. Each of two proxies checks its access at intervals. */
const maxBackgroundRequests = (sinceMs: number): number =>
  2 * Math.ceil(1 + (performance.now() - sinceMs) / ACCESS_CHECK_MS);

/** The combinations of member and proxy implementations to test. */
const COMBINATIONS: readonly Implementations[] = [
  ["kvorum", "kvorum", "kvorum"],
  ["kvorum", "kvorum", "etcd"],
  ["kvorum", "etcd", "kvorum"],
  ["etcd", "kvorum", "etcd"],
  ["etcd", "etcd", "kvorum"],
];

const putOp = (key: string, value: string) =>
  ({ request: { case: "requestPut", value: { key: bytes(key), value: bytes(value) } } }) as const;

const readOp = (key: string, filters: { readonly minModRevision?: bigint; readonly maxModRevision?: bigint } = {}) =>
  ({ request: { case: "requestRange", value: { key: bytes(key), ...filters } } }) as const;
const valueIs = (key: string, value: string) =>
  create(CompareSchema, { key: bytes(key), target: 3, targetUnion: { case: "value", value: bytes(value) } });

/**
 * Returns a transaction's outcome and the keys that it read. Nested headers are omitted, because their revisions differ
 * when etcd's proxy responds from its cache.
 */
const comparableTxn = ({ succeeded, responses }: TxnResponse) =>
  comparable({
    succeeded,
    found: responses.map(
      ({ response }) => response.case === "responseRange" && [response.value.kvs, response.value.count],
    ),
  });

/** Increments the counter, unless another client changes it concurrently. Returns whether it succeeded. */
async function tryIncrement({ client }: RunningProxy): Promise<boolean> {
  const { kvs } = await client.kv.range({ key: bytes("n") });
  const { value, modRevision } = kvs[0]!;
  const targetUnion = { case: "modRevision" as const, value: modRevision };
  const compare = [create(CompareSchema, { key: bytes("n"), target: 2, targetUnion })];
  const success = [putOp("n", String(Number(text(value)) + 1))];
  return (await client.kv.txn({ compare, success })).succeeded;
}

describe.each(COMBINATIONS)(
  "a %s member behind %s and %s proxies with the same leasing prefix",
  (...implementations) => {
    // The tests share the fixture, so each uses its own keys.
    const getFixture = forAll(() => startLeasingFixture(implementations));

    test("reads of a key that the proxy owns do not reach the member", async () => {
      const fixture = getFixture();
      await put(fixture.direct, "read", "1");
      await waitUntilOwned(fixture, fixture.first, "read");
      await waitUntilOwned(fixture, fixture.first, "none");
      const startMs = performance.now();
      const requestsBefore = await countMemberRequests(fixture);
      expect(requestsBefore).toBeGreaterThan(0);
      for (let attempt = 0; attempt < CACHED_READS; attempt++) {
        expect([await read(fixture.first.client, "read"), await read(fixture.first.client, "none")]).toEqual([
          "1",
          undefined,
        ]);
      }
      expect((await countMemberRequests(fixture)) - requestsBefore).toBeLessThanOrEqual(maxBackgroundRequests(startMs));
    });

    test("a write through one proxy is immediately visible through the other, regardless of which owns the key", async () => {
      const fixture = getFixture();
      const { first, second } = fixture;
      await put(first.client, "k", "0");
      for (let round = 1; round <= 8; round++) {
        const [reader, writer] = round % 2 === 0 ? [first, second] : [second, first];
        const key = round % 4 < 2 ? "k" : `k${String(round)}`;
        await waitUntilOwned(fixture, round % 3 === 0 ? writer : reader, key);
        await put(writer.client, key, String(round));
        for (const { client } of [reader, writer]) expect(await read(client, key)).toBe(String(round));
      }
    });

    test("no increment is lost when both proxies update a counter in transactions", async () => {
      const { direct, first, second } = getFixture();
      await put(direct, "n", "0");
      let increments = 0;
      const incrementRepeatedly = async (proxy: RunningProxy): Promise<void> => {
        for (let attempt = 0; attempt < 25; attempt++) if (await tryIncrement(proxy)) increments++;
      };
      await Promise.all([incrementRepeatedly(first), incrementRepeatedly(second), incrementRepeatedly(first)]);
      expect(increments).toBeGreaterThan(0);
      for (const { client } of [first, second]) expect(await read(client, "n")).toBe(String(increments));
    });

    test("a transaction whose branch only reads owned keys does not reach the member, and sees the other proxy's writes", async () => {
      const fixture = getFixture();
      const { direct, first, second } = fixture;
      await put(direct, "t", "1");
      for (const key of ["t", "u"]) await waitUntilOwned(fixture, first, key);
      const reads = [readOp("t"), readOp("u"), readOp("t", { maxModRevision: 1n })];
      const txns = [
        { compare: [valueIs("t", "1")], success: reads, failure: [putOp("t", "wrong")] },
        {
          compare: [valueIs("t", "2")],
          success: [putOp("t", "wrong")],
          failure: [readOp("t", { minModRevision: 1000n })],
        },
      ];
      const runTxns = async ({ kv }: Client) => [
        comparableTxn(await kv.txn(txns[0]!)),
        comparableTxn(await kv.txn(txns[1]!)),
      ];
      const expected = await runTxns(direct);
      const startMs = performance.now();
      const requestsBefore = await countMemberRequests(fixture);
      for (let attempt = 0; attempt < CACHED_READS; attempt++) expect(await runTxns(first.client)).toEqual(expected);
      expect((await countMemberRequests(fixture)) - requestsBefore).toBeLessThanOrEqual(maxBackgroundRequests(startMs));
      await put(second.client, "t", "2");
      const { succeeded } = await first.client.kv.txn({ compare: [valueIs("t", "2")], success: reads, failure: reads });
      expect(succeeded).toBe(true);
    });

    test("deleting a range revokes ownership of its keys, including keys that do not exist", async () => {
      const fixture = getFixture();
      const { first, second } = fixture;
      for (const key of ["a1", "a2"]) await put(first.client, key, "1");
      for (const key of ["a1", "a2", "a3"]) await waitUntilOwned(fixture, first, key);
      await waitUntilOwned(fixture, second, "a4");
      await second.client.kv.deleteRange({ key: bytes("a"), rangeEnd: bytes("b") });
      for (const { client } of [first, second]) {
        for (const key of ["a1", "a2", "a3", "a4"]) expect(await read(client, key)).toBe(undefined);
      }
      await put(second.client, "a1", "2");
      expect(await read(first.client, "a1")).toBe("2");
    });
  },
);

test("stores the leasing keys inside the namespace if one is set", async () => {
  const flags = ["--namespace=ns/", "--experimental-serializable-ordering"];
  const { direct, first, second } = await startLeasingFixture(["kvorum", "kvorum", "etcd"], ...flags);
  for (const [owner, writer] of [
    [first, second],
    [second, first],
  ] as const) {
    await waitUntil("the key is owned", async () => {
      await owner.client.kv.range({ key: bytes("k") });
      const { count } = await direct.kv.range({ key: bytes("ns/leasing/k"), countOnly: true });
      return count === 1n ? true : undefined;
    });
    await put(writer.client, "k", writer.address);
    expect(await read(owner.client, "k")).toBe(writer.address);
    expect(await read(direct, "ns/k")).toBe(writer.address);
  }
});
