import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import {
  CompactionRequestSchema,
  CompactionResponseSchema,
  DeleteRangeResponseSchema,
  PutRequestSchema,
  PutResponseSchema,
  RangeRequestSchema,
  RangeResponseSchema,
  TxnRequestSchema,
  TxnResponseSchema,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { kvProxy } from "#/server/api/proxy/services/kv-proxy.ts";
import type { UpstreamKv } from "#/server/api/proxy/upstream/upstream-kv.ts";
import type { CallContext } from "#/server/lib/rpc/service.ts";
import { Code } from "#/server/lib/rpc/status.ts";

const KEY = Uint8Array.of(97);
const CALL: CallContext = {
  metadata: () => undefined,
  peerCommonName: () => undefined,
  isCancelled: false,
  onCancelled: () => undefined,
};
const read = create(RangeRequestSchema, { key: KEY, serializable: true });

/**
 * Creates a proxy for a fake cluster that responds to each read with the number of reads so far. A put blocks until
 * `release` is called.
 */
function setUp() {
  let reads = 0n;
  const released = Promise.withResolvers<void>();
  const kv: UpstreamKv = {
    range: async () => create(RangeResponseSchema, { count: ++reads }),
    put: async () => {
      await released.promise;
      return create(PutResponseSchema);
    },
    deleteRange: async () => create(DeleteRangeResponseSchema),
    txn: async ({ success }) =>
      create(TxnResponseSchema, {
        succeeded: true,
        responses: success.map(() => ({ response: { case: "responseRange" as const, value: { count: 100n } } })),
      }),
    compact: async () => create(CompactionResponseSchema),
  };
  const { service, counts } = kvProxy(kv);
  const readCount = async (): Promise<bigint> => (await service.range(read, CALL)).count;
  return { service, counts, readCount, release: released.resolve };
}

test("a second read comes from the cache, and hits and misses are counted", async () => {
  const { readCount, counts } = setUp();
  expect([await readCount(), await readCount()]).toEqual([1n, 1n]);
  expect([counts.hits, counts.misses, counts.keys]).toEqual([1, 1, 1]);
});

test("RangeStream is unimplemented, as in etcd's proxy, so that clients fall back to Range", () => {
  expect(() => setUp().service.rangeStream(CALL as never)).toThrow(
    expect.objectContaining({ code: Code.UNIMPLEMENTED }),
  );
});

test("does not keep a read that was cached while a write was in flight", async () => {
  const { service, readCount, release } = setUp();
  const put = service.put(create(PutRequestSchema, { key: KEY }), CALL);
  expect(await readCount()).toBe(1n);
  release();
  await put;
  expect(await readCount()).toBe(2n);
});

test("caches the reads of a read-only transaction", async () => {
  const { service, readCount } = setUp();
  const success = [{ request: { case: "requestRange" as const, value: { key: KEY } } }];
  await service.txn(create(TxnRequestSchema, { success }), CALL);
  expect(await readCount()).toBe(100n);
});

test("a transaction invalidates the keys that it compares or may write", async () => {
  const { service, readCount } = setUp();
  await readCount();
  await service.txn(create(TxnRequestSchema, { compare: [{ key: KEY }] }), CALL);
  expect(await readCount()).toBe(2n);
  const nested = { failure: [{ request: { case: "requestDeleteRange" as const, value: { key: KEY } } }] };
  const success = [{ request: { case: "requestTxn" as const, value: nested } }];
  await service.txn(create(TxnRequestSchema, { success }), CALL);
  expect(await readCount()).toBe(3n);
});

test("after a compaction, rejects older revisions without calling the cluster", async () => {
  const { service, counts } = setUp();
  const oldRevisionRead = create(RangeRequestSchema, { key: KEY, serializable: true, revision: 3n });
  await service.range(oldRevisionRead, CALL);
  await service.compact(create(CompactionRequestSchema, { revision: 5n }), CALL);
  await expect(service.range(oldRevisionRead, CALL)).rejects.toMatchObject({ fault: "compacted" });
  expect([counts.hits, counts.misses]).toEqual([1, 1]);
});
