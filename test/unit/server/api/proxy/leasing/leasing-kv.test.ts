import { create } from "@bufbuild/protobuf";
import { describe, expect, test } from "vitest";
import { PutRequestSchema, RangeRequestSchema, TxnRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { NO_ORIGIN, originWith } from "#/server/api/proxy/upstream/upstream.ts";
import type { UpstreamKv } from "#/server/api/proxy/upstream/upstream-kv.ts";
import { settled } from "#/test/support/time/manual-timing.ts";
import { bytes, text } from "#/test/support/storage/test-machine.ts";
import { LeasedCluster } from "../leased-cluster.ts";
import {
  deleteOp,
  startLeasingProxies as setUp,
  put,
  putOp,
  read,
  readOp,
  remove,
  valueIs,
  readValue,
} from "../leasing-fixtures.ts";

/** Returns a network link that is partitioned while its `cut` property is true. */
function partitionableLink() {
  const link = { cut: false, pause: () => new Promise<void>((resolve) => setImmediate(resolve)) };
  return Object.assign(link, { isCut: () => link.cut });
}

test("the first read takes ownership of a key by creating its leasing key, and later reads come from the proxy's cache", async () => {
  const { cluster, first } = await setUp();
  await put(cluster.direct, "k", "1");
  const responses = [
    await read(first.kv, "k"),
    await read(first.kv, "k"),
    await read(first.kv, "k", { serializable: true }),
  ];
  expect(responses.map(({ kvs }) => text(kvs[0]?.value))).toEqual(["1", "1", "1"]);
  expect(cluster.leasingKeys()).toEqual(["leasing/k="]);
  expect(first.calls.filter((call) => call === "txn")).toHaveLength(1);
  expect(cluster.keyAt("leasing/k", cluster.revision)?.lease).toBe(cluster.leases[0]);
});

test("caches the absence of a key", async () => {
  const { cluster, first } = await setUp();
  await read(first.kv, "k");
  const callsBefore = first.calls.length;
  expect(await read(first.kv, "k")).toMatchObject({ kvs: [], count: 0n, header: { revision: cluster.revision } });
  expect(first.calls).toHaveLength(callsBefore);
});

test.each([
  [{}],
  [{ keysOnly: true }],
  [{ countOnly: true }],
  [{ limit: 1n, sortOrder: 2, sortTarget: 4 }],
  [{ minModRevision: 4n }],
  [{ minModRevision: 5n }],
  [{ maxModRevision: 3n }],
  [{ maxModRevision: 4n }],
  [{ minCreateRevision: 3n }],
  [{ maxCreateRevision: 2n }],
  [{ maxCreateRevision: 1n }],
])("a cached read with %o returns the same result as the cluster", async (options) => {
  const { cluster, first } = await setUp();
  for (const value of ["1", "2", "3"]) await put(cluster.direct, "k", value);
  await read(first.kv, "k");
  const callsBefore = first.calls.length;
  const { header: _cachedHeader, ...cached } = await read(first.kv, "k", options);
  expect(first.calls).toHaveLength(callsBefore);
  const { header: _directHeader, ...direct } = await read(cluster.direct, "k", options);
  expect(cached).toEqual(direct);
});

test.each([[{ revision: 2n }], [{ rangeEnd: bytes("l") }], [{ sortOrder: 9 as never }]])(
  "forwards a read with %o to the cluster",
  async (options) => {
    const { cluster, first } = await setUp();
    await put(cluster.direct, "k", "1");
    await read(first.kv, "k");
    const callsBefore = first.calls.length;
    await read(first.kv, "k", options);
    expect(first.calls.slice(callsBefore)).toEqual(["range"]);
  },
);

test("forwards authenticated reads to the cluster, which checks the user's permissions", async () => {
  const { cluster, first } = await setUp();
  const authenticated = originWith({ token: "t" });
  for (let attempt = 0; attempt < 2; attempt++) {
    await first.kv.range(create(RangeRequestSchema, { key: bytes("k") }), authenticated);
  }
  expect(first.calls.slice(-2)).toEqual(["range", "range"]);
  expect(cluster.leasingKeys()).toEqual([]);
});

test("updates the cache from the proxy's own writes so that it matches the cluster", async () => {
  const { cluster, first } = await setUp();
  await read(first.kv, "k");
  const expectCacheMatchesCluster = async () => {
    const callsBefore = first.calls.length;
    const cached = await read(first.kv, "k");
    expect(first.calls).toHaveLength(callsBefore);
    const direct = await read(cluster.direct, "k");
    expect(cached).toEqual({ ...direct, header: expect.objectContaining({ revision: direct.header?.revision }) });
  };
  for (const value of ["1", "2"]) {
    await put(first.kv, "k", value);
    await expectCacheMatchesCluster();
  }
  await put(first.kv, "k", "", { ignoreValue: true });
  await expectCacheMatchesCluster();
  await remove(first.kv, "k");
  await remove(first.kv, "k");
  await expectCacheMatchesCluster();
  const success = [putOp("k", "3"), putOp("other", "3")];
  await first.kv.txn(create(TxnRequestSchema, { compare: [valueIs("k", "x")], failure: success }), NO_ORIGIN);
  await expectCacheMatchesCluster();
  const nested = {
    request: { case: "requestTxn" as const, value: create(TxnRequestSchema, { success: [deleteOp("k")] }) },
  };
  await first.kv.txn(create(TxnRequestSchema, { success: [nested] }), NO_ORIGIN);
  await expectCacheMatchesCluster();
  expect(cluster.leasingKeys()).toEqual(["leasing/k="]);
});

test("caches the last write when the responses to the proxy's writes arrive out of order", async () => {
  const heldMessages: (() => void)[] = [];
  let isHeld = false;
  const pause = () => (isHeld ? new Promise<void>((resolve) => heldMessages.push(resolve)) : Promise.resolve());
  const { cluster, first } = await setUp({ first: { pause, watchPause: () => Promise.resolve() } });
  await read(first.kv, "k");
  isHeld = true;
  const writes = [put(first.kv, "k", "1"), remove(first.kv, "k"), put(first.kv, "k", "3")];
  await settled();
  // All writes reach the cluster in order. Their responses return in reverse order.
  for (const release of heldMessages.splice(0)) release();
  await settled();
  const concurrentRead = read(first.kv, "k");
  await settled();
  const reversed = heldMessages.splice(0, 3).toReversed();
  for (const release of reversed) {
    release();
    await settled();
  }
  await Promise.all(writes);
  const callsBefore = first.calls.length;
  isHeld = false;
  expect((await read(first.kv, "k")).kvs).toEqual((await read(cluster.direct, "k")).kvs);
  expect(first.calls).toHaveLength(callsBefore);
  // The read went to the cluster because writes were in flight.
  expect(first.calls.at(-1)).toBe("range");
  for (const release of heldMessages.splice(0)) release();
  await settled();
  for (const release of heldMessages.splice(0)) release();
  await concurrentRead;
});

test("a write revokes another proxy's ownership first, and that proxy then reads the new value", async () => {
  const { cluster, first, second } = await setUp();
  await put(first.kv, "k", "1");
  expect(await readValue(first.kv, "k")).toBe("1");
  await put(second.kv, "k", "2");
  expect(await readValue(first.kv, "k")).toBe("2");
  expect(cluster.leasingKeys()).toEqual([]);
  // A key that was just revoked is not acquired again for a while.
  await cluster.advance(1000);
  await read(first.kv, "k");
  expect(cluster.leasingKeys()).toEqual([]);
  await cluster.advance(1000);
  await read(first.kv, "k");
  expect(cluster.leasingKeys()).toEqual(["leasing/k="]);
});

test.each([
  ["a range", (kv: UpstreamKv) => remove(kv, "a", "c")],
  ["everything", (kv: UpstreamKv) => remove(kv, "\0", "\0")],
  [
    "a range in a transaction",
    (kv: UpstreamKv) => kv.txn(create(TxnRequestSchema, { success: [deleteOp("a", "c")] }), NO_ORIGIN),
  ],
])("deleting %s revokes the ownership of all affected keys, including nonexistent ones", async (_label, deleteKeys) => {
  const { cluster, first, second } = await setUp();
  for (const key of ["a", "b"]) await put(first.kv, key, "1");
  for (const key of ["a", "b", "b2"]) await read(first.kv, key);
  await read(second.kv, "b3");
  await deleteKeys(second.kv);
  expect(cluster.leasingKeys()).toEqual([]);
  for (const proxy of [first, second]) {
    for (const key of ["a", "b", "b2", "b3"]) expect(await readValue(proxy.kv, key)).toBe("");
  }
});

test("deleting a range that contains leasing keys revokes them from their owners first", async () => {
  const { cluster, first, second } = await setUp();
  await put(first.kv, "zebra", "1");
  await read(first.kv, "zebra");
  await read(second.kv, "yak");
  await remove(second.kv, "l", "m");
  expect(cluster.leasingKeys()).toEqual([]);
  await put(second.kv, "zebra", "2");
  await put(first.kv, "yak", "2");
  expect([await readValue(first.kv, "zebra"), await readValue(second.kv, "yak")]).toEqual(["2", "2"]);
});

test("does not acquire a key in a range that the proxy is deleting", async () => {
  const heldMessages: (() => void)[] = [];
  let isHeld = false;
  const pause = () => (isHeld ? new Promise<void>((resolve) => heldMessages.push(resolve)) : Promise.resolve());
  const { first } = await setUp({ first: { pause } });
  isHeld = true;
  const deleting = remove(first.kv, "a", "l");
  await settled();
  const reads = [read(first.kv, "k"), read(first.kv, "l")];
  await settled();
  expect(first.calls.slice(-2)).toEqual(["range", "txn"]);
  isHeld = false;
  for (const release of heldMessages) release();
  await Promise.all([deleting, ...reads]);
  await read(first.kv, "k");
  expect(first.calls.at(-1)).toBe("txn");
});

test("a transaction revokes the ownership of the keys in all its branches", async () => {
  const { first, second } = await setUp();
  for (const key of ["a", "b"]) await read(first.kv, key);
  const compare = [valueIs("x", "1")];
  await second.kv.txn(
    create(TxnRequestSchema, { compare, success: [putOp("a", "1")], failure: [putOp("b", "2")] }),
    NO_ORIGIN,
  );
  expect([await readValue(first.kv, "a"), await readValue(first.kv, "b")]).toEqual(["", "2"]);
});

test.each([
  ["deletes it in a range", deleteOp("a", "z")],
  ["attaches a lease to it", putOp("k", "2", { lease: 7777n })],
])("releases an owned key if one branch of a transaction puts it and the other %s", async (_label, other) => {
  const { cluster, first } = await setUp();
  cluster.machine.apply({ leaseGrant: { ID: 7777n, TTL: 1000n } });
  for (const [compare, value] of [
    [[], "1"],
    [[valueIs("none", "")], other.request.case === "requestPut" ? "2" : ""],
  ] as const) {
    await cluster.advance(2000);
    await read(first.kv, "k");
    expect(cluster.leasingKeys()).toEqual(["leasing/k="]);
    const txn = create(TxnRequestSchema, { compare: [...compare], success: [putOp("k", "1")], failure: [other] });
    await first.kv.txn(txn, NO_ORIGIN);
    expect(cluster.leasingKeys()).toEqual([]);
    expect(await readValue(first.kv, "k")).toBe(value);
  }
});

test("does not own a key that has a lease, because the key can expire without its owner being notified", async () => {
  const { cluster, first } = await setUp();
  await read(first.kv, "k");
  const lease = cluster.grant(1000);
  await put(first.kv, "k", "1", { lease });
  expect(cluster.leasingKeys()).toEqual([]);
  await cluster.advance(5000);
  expect(await readValue(first.kv, "k")).toBe("1");
  expect(cluster.leasingKeys()).toEqual([]);
  cluster.revoke(lease);
  expect(await readValue(first.kv, "k")).toBe("");
});

test("treats a key under the leasing prefix as ordinary data if it has no lease", async () => {
  const { cluster, first } = await setUp();
  await put(cluster.direct, "leasing/k", "mine");
  await put(first.kv, "k", "1");
  expect(await readValue(first.kv, "k")).toBe("1");
  await put(first.kv, "leasing/k", "still mine");
  expect(await readValue(cluster.direct, "leasing/k")).toBe("still mine");
});

describe("interoperation with etcd's leasing client", () => {
  test("writes REVOKE to the owner's leasing key, keeps its lease, and waits for the owner to delete it", async () => {
    const { cluster, first } = await setUp();
    const lease = cluster.grant(1000);
    await put(cluster.direct, "leasing/k", "", { lease });
    let isDone = false;
    const write = put(first.kv, "k", "1").then(() => (isDone = true));
    await settled();
    expect(cluster.leasingKeys()).toEqual(["leasing/k=REVOKE"]);
    expect(cluster.keyAt("leasing/k", cluster.revision)?.lease).toBe(lease);
    expect(isDone).toBe(false);
    await remove(cluster.direct, "leasing/k");
    await write;
    expect(await readValue(cluster.direct, "k")).toBe("1");
  });

  test("releases a key when etcd's client writes REVOKE", async () => {
    const { cluster, first } = await setUp();
    await put(cluster.direct, "k", "1");
    await read(first.kv, "k");
    await put(cluster.direct, "leasing/k", "REVOKE", { ignoreLease: true });
    await settled();
    expect(cluster.leasingKeys()).toEqual([]);
    await put(cluster.direct, "k", "2");
    expect(await readValue(first.kv, "k")).toBe("2");
  });

  test("forwards reads to the cluster if etcd's client owns the key", async () => {
    const { cluster, first } = await setUp();
    await put(cluster.direct, "leasing/k", "", { lease: cluster.grant(1000) });
    await put(cluster.direct, "k", "1");
    expect([await readValue(first.kv, "k"), await readValue(first.kv, "k")]).toEqual(["1", "1"]);
    await put(cluster.direct, "k", "2");
    expect(await readValue(first.kv, "k")).toBe("2");
    // The proxy does not retry the acquisition immediately, because each attempt is a write.
    expect(first.calls.filter((call) => call === "txn")).toHaveLength(1);
  });
});

test("a partitioned owner blocks a writer until its lease expires, and serves no stale reads afterward", async () => {
  const link = partitionableLink();
  const { cluster, first, second } = await setUp({ first: link });
  await put(first.kv, "k", "1");
  await read(first.kv, "k");
  link.cut = true;
  expect(await readValue(first.kv, "k")).toBe("1");
  let isDone = false;
  const write = put(second.kv, "k", "2").then(() => (isDone = true));
  for (let seconds = 0; seconds < 59; seconds++) await cluster.advance(1000);
  expect(isDone).toBe(false);
  await cluster.advance(1000);
  await write;
  // This read has to wait for the cluster.
  const delayedRead = readValue(first.kv, "k");
  link.cut = false;
  expect(await delayedRead).toBe("2");
});

test("stops serving from the cache once the lease may have expired, even if no timer has fired", async () => {
  let lateMs = 0;
  const { first } = await setUp({ first: { pause: () => Promise.resolve(), lateMs: () => lateMs } });
  await read(first.kv, "k");
  const callsBefore = first.calls.length;
  lateMs = 59_499;
  await read(first.kv, "k");
  expect(first.calls).toHaveLength(callsBefore);
  lateMs = 59_500;
  await read(first.kv, "k");
  await first.kv.txn(create(TxnRequestSchema, { success: [readOp("k")] }), NO_ORIGIN);
  expect(first.calls.slice(callsBefore)).toEqual(["range", "txn"]);
});

test("releases its keys when the proxy closes", async () => {
  const { cluster, first } = await setUp();
  await read(first.kv, "k");
  await first.close();
  expect(cluster.leasingKeys()).toEqual([]);
});

test("drops the cache and starts a new session when the lease is revoked", async () => {
  const { cluster, first, second } = await setUp();
  await put(first.kv, "k", "1");
  await read(first.kv, "k");
  cluster.revoke(cluster.leases[0]!);
  await put(second.kv, "k", "2");
  expect(await readValue(first.kv, "k")).toBe("2");
  for (let seconds = 0; seconds < 25; seconds++) await cluster.advance(1000);
  expect(first.warnings.join()).toContain("the lease expired or was revoked");
  await read(first.kv, "k");
  const callsBefore = first.calls.length;
  expect(await readValue(first.kv, "k")).toBe("2");
  expect(first.calls).toHaveLength(callsBefore);
});

test("stops serving from the cache within a third of the lease TTL after anonymous reads are disallowed", async () => {
  const cluster = new LeasedCluster();
  let isAllowed = true;
  const proxy = cluster.proxy({
    pause: async () => {
      if (!isAllowed) throw new Error("etcdserver: user name is empty");
    },
  });
  await settled();
  await read(proxy.kv, "k");
  isAllowed = false;
  for (let seconds = 0; seconds < 21; seconds++) await cluster.advance(1000);
  await expect(read(proxy.kv, "k")).rejects.toThrow("user name is empty");
  expect(proxy.warnings).toHaveLength(2);
  void proxy.close();
  await cluster.advance(10_000);
});

test("reads from the cluster after the response to a write is lost", async () => {
  let fails: "there" | "back" | undefined;
  const { cluster, first } = await setUp({ first: { pause: () => Promise.resolve(), fails: () => fails } });
  await put(first.kv, "k", "1");
  await read(first.kv, "k");
  fails = "back";
  const write = put(first.kv, "k", "2");
  await expect(write).rejects.toThrow("away");
  fails = undefined;
  expect(await readValue(first.kv, "k")).toBe("2");
  await cluster.advance(1000);
  // The proxy released the key, and acquires it again here.
  await read(first.kv, "k");
  const callsBefore = first.calls.length;
  expect(await readValue(first.kv, "k")).toBe("2");
  expect(first.calls).toHaveLength(callsBefore);
});

test("if the response to an acquisition is lost, the next acquisition recovers the ownership", async () => {
  const outcomes: ("back" | undefined)[] = [];
  const { cluster, first } = await setUp({ first: { pause: () => Promise.resolve(), fails: () => outcomes.shift() } });
  outcomes.push("back");
  await read(first.kv, "k");
  expect(cluster.leasingKeys()).toEqual(["leasing/k="]);
  await cluster.advance(2000);
  await read(first.kv, "k");
  const callsBefore = first.calls.length;
  await read(first.kv, "k");
  expect(first.calls).toHaveLength(callsBefore);
});

test("a canceled write stops waiting for the key's owner", async () => {
  const { cluster, first } = await setUp();
  await put(cluster.direct, "leasing/k", "", { lease: cluster.grant(1000) });
  const listeners: (() => void)[] = [];
  const origin = { metadata: () => undefined, onCancelled: (run: () => void) => void listeners.push(run) };
  const write = first.kv.put(create(PutRequestSchema, { key: bytes("k") }), origin);
  await settled();
  for (const cancel of listeners) cancel();
  await expect(write).rejects.toThrow("the call was canceled");
});
