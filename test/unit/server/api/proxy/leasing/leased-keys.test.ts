import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { KeyValueSchema } from "#/server/lib/proto/gen/kv_pb.js";
import { PutRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { LeasedKeys } from "#/server/api/proxy/leasing/leased-keys.ts";
import { bytes, text } from "#/test/support/storage/test-machine.ts";

const KEY = bytes("k");

/**
 * Creates a `LeasedKeys` with a manual clock. `LeasedKeys` tracks the keys that a proxy owns, which are the keys that
 * it may serve from its cache. `acquire` takes ownership of a key at a revision.
 */
function setUp(maxOwned?: number) {
  const clock = { nowMs: 0 };
  const keys = new LeasedKeys(() => clock.nowMs, maxOwned);
  const acquire = (key: string, revision = 5n): void => {
    const acquisition = keys.beginAcquisition(bytes(key));
    acquisition.commit(revision, create(KeyValueSchema, { key: bytes(key), value: bytes("v") }));
    acquisition.finish();
  };
  return { clock, keys, own: acquire };
}

test("does not own a key if the ownership ended before the acquisition's response arrived", () => {
  const { keys } = setUp();
  const acquisition = keys.beginAcquisition(KEY);
  keys.endOwnership(KEY, 5n);
  acquisition.commit(5n, undefined);
  expect(keys.read(KEY)).toBe(undefined);
  acquisition.commit(6n, undefined);
  expect(keys.read(KEY)?.revision).toBe(6n);
});

test("the end of an earlier ownership does not affect a later one", () => {
  const { keys, own: acquire } = setUp();
  acquire("k", 9n);
  keys.endOwnership(KEY, 8n);
  expect(keys.read(KEY)?.revision).toBe(9n);
  keys.endOwnership(KEY, 9n);
  expect(keys.read(KEY)).toBe(undefined);
});

test("ignores an acquisition from a session that has ended", () => {
  const { keys } = setUp();
  const acquisition = keys.beginAcquisition(KEY);
  keys.forgetAll();
  acquisition.commit(5n, undefined);
  expect(keys.owned(KEY)).toBe(undefined);
  const nextAcquisition = keys.beginAcquisition(KEY);
  acquisition.commit(5n, undefined);
  acquisition.finish();
  expect([keys.read(KEY), keys.mayAcquire(KEY)]).toEqual([undefined, false]);
  nextAcquisition.finish();
  expect(keys.mayAcquire(KEY)).toBe(true);
});

test("does not acquire a key that is owned, being acquired, being released, blocked or postponed", () => {
  const { clock, keys, own: acquire } = setUp();
  const mayAcquire = () => keys.mayAcquire(KEY);
  const acquisition = keys.beginAcquisition(KEY);
  expect(mayAcquire()).toBe(false);
  acquisition.finish();
  acquire("k");
  expect(mayAcquire()).toBe(false);
  const [firstRelease, secondRelease] = [keys.beginRelease(KEY, 5n), keys.beginRelease(KEY, 5n)];
  firstRelease.finish();
  expect(mayAcquire()).toBe(false);
  secondRelease.finish();
  expect(mayAcquire()).toBe(true);
  const block = keys.blockAcquisition([{ key: bytes("a"), rangeEnd: Uint8Array.of(0) }]);
  expect(mayAcquire()).toBe(false);
  block.finish();
  keys.postpone(KEY);
  clock.nowMs = 1999;
  expect(mayAcquire()).toBe(false);
  clock.nowMs = 2000;
  expect(mayAcquire()).toBe(true);
});

test("at capacity, evicts the least recently read key once it has been idle for a minute", () => {
  const { clock, keys, own: acquire } = setUp(2);
  acquire("a");
  expect(keys.evictionCandidate()).toBe(undefined);
  acquire("b");
  clock.nowMs = 1000;
  keys.read(bytes("a"));
  clock.nowMs = 59_999;
  expect([keys.mayAcquire(KEY), keys.evictionCandidate()]).toEqual([false, undefined]);
  clock.nowMs = 60_000;
  expect(text(keys.evictionCandidate()?.[0])).toBe("b");
});

test("too many in-flight writes to a key block the next one until they complete", async () => {
  const { keys, own: acquire } = setUp();
  acquire("k");
  const owned = keys.owned(KEY)!;
  const put = create(PutRequestSchema, { key: KEY, value: bytes("w") });
  const writes = Array.from({ length: 128 }, () => owned.beginWrite());
  let isUnblocked = false;
  const unblocked = owned.backpressure!.then(() => (isUnblocked = true));
  for (const [index, write] of writes.entries()) {
    expect([owned.isSettled, isUnblocked]).toEqual([false, false]);
    write.end([{ key: KEY, revision: 10n + BigInt(index), put }]);
  }
  await unblocked;
  expect([owned.isSettled, owned.backpressure]).toEqual([true, undefined]);
  expect(owned.kv).toMatchObject({ version: 128n, modRevision: 137n, value: bytes("w") });
});
