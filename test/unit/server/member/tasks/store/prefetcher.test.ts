import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test, vi } from "vitest";
import { DamageError } from "#/server/lib/ports/damage-error.ts";
import { InternalRaftRequestSchema } from "#/server/lib/proto/gen/raft_internal_pb.js";
import { Compare_CompareTarget as Target } from "#/server/lib/proto/gen/rpc_pb.js";
import { EntryType } from "#/server/lib/proto/raft-message.ts";
import { Prefetcher } from "#/server/member/tasks/store/prefetcher.ts";
import { bytes, TestMachine } from "#/test/support/storage/test-machine.ts";

const compare = (key, fields = {}) => ({ txn: { compare: [{ key: bytes(key), target: Target.VALUE, ...fields }] } });
const padded = (key, length) => compare(key, { targetUnion: { case: "value", value: new Uint8Array(length) } });
const keys = (count) => Array.from({ length: count }, (_, n) => `k${n}`);

/** The records of the keys are only in the store. The log has an entry that is being applied, and then the requests. */
function setUp(requests, { keyCount = 1, valueBytes = 1, prepare = () => undefined } = {}) {
  const before = new TestMachine();
  for (const key of keys(keyCount)) before.put(key, "v".repeat(valueBytes));
  const member = before.restarted({ valueCacheBytes: 1_000_000 });
  prepare(member);
  const fetch = vi.fn(async (versions) => versions.map((version) => member.fetch(version)));
  const entries = [compare("k0"), ...requests].map((request, at) => ({
    type: EntryType.Normal,
    index: 100 + at,
    data: toBinary(InternalRaftRequestSchema, create(InternalRaftRequestSchema, { header: { ID: 1n }, ...request })),
  }));
  const prefetcher = new Prefetcher(member, { fetch });
  const prefetch = async (index = 100) => {
    fetch.mockClear();
    await prefetcher.prefetchAfter(index, entries);
    return fetch.mock.calls.map(([versions]) => versions.length);
  };
  return { fetch, prefetch };
}

test.each([
  ["a compare of its value", compare("k0"), undefined, [1]],
  ["a compare of its lease", compare("k0", { target: Target.LEASE }), undefined, [1]],
  ["a put that keeps its value", { put: { key: bytes("k0"), ignoreValue: true } }, undefined, [1]],
  ["another put", { put: { key: bytes("k0") } }, undefined, []],
  ["a compare of its version", compare("k0", { target: Target.VERSION }), undefined, []],
  ["a compare of a range", compare("k0", { rangeEnd: bytes("z") }), undefined, []],
  ["a compare of a missing key", compare("other"), undefined, []],
  ["a compare of a deleted key", compare("k0"), (member) => [member.delete("k0"), member.flush()], []],
  ["a compare of a value in memory", compare("k0"), (member) => member.put("k0", "new"), []],
])(
  "a record is prefetched only if a later entry must read it from the store: %s",
  async (_, request, prepare, reads) => {
    expect(await setUp([request], { prepare }).prefetch()).toEqual(reads);
  },
);

test.each([
  ["64 entries", keys(70).map((key) => compare(key)), 1, [64]],
  ["256 KiB of records", keys(4).map((key) => compare(key)), 100_000, [2]],
  ["128 KiB of entries", keys(12).map((key) => padded(key, 15_000)), 1, [9]],
  ["small entries", [padded("k0", 16_000), compare("k1")], 1, [1]],
])("one prefetch is limited to %s", async (_, requests, valueBytes, reads) => {
  expect(await setUp(requests, { keyCount: requests.length, valueBytes }).prefetch()).toEqual(reads);
});

test("an unreadable record fails no entry, and is not read again for the next one", async () => {
  const { fetch, prefetch } = setUp([compare("k0"), compare("k0")]);
  fetch.mockRejectedValueOnce(new DamageError("read", { file: "000001.val", reason: "corrupt" }));
  expect([await prefetch(100), await prefetch(101)]).toEqual([[2], []]);
});
