import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { messagePrefix, PREFIX_BYTES } from "#/server/api/grpc/message-reader.ts";
import {
  Compare_CompareResult as Result,
  Compare_CompareTarget as Target,
  KV,
  Lease,
  Maintenance,
  Watch,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { Lock } from "#/server/lib/proto/gen/v3lock_pb.js";
import { rawCall } from "#/test/support/network/greedy-host.ts";

/** A client that reads at this rate must never be closed. */
const SLOW_BYTES_PER_SECOND = 1_000_000;
const MAX_RESUMED_REVISIONS = 800;
const MAX_TXN_OPS = 128;
/** A response takes this many times its size on its way through the JSON gateway. */
const JSON_FACTOR = 4;
/** What one entry rewrites on all members together. They share a machine, and must apply it within a request's timeout. */
const MAX_REWRITTEN_BYTES = 128_000_000;
const SMALL_KEYS = 15_000;
const NAMES_THE_LIMIT = /larger than max \(\d+ vs\. \d+\)/;

export const keyOf = (index: number): Buffer => Buffer.from(`key/${String(index).padStart(5, "0")}`);
const ALL_KEYS = { key: Buffer.from("key/"), rangeEnd: Buffer.from("key0") };
const ANOTHER_VALUE = { case: "value", value: Buffer.from("?") };
const put = (value) => ({ request: { case: "requestPut", value } });
const range = (value) => ({ request: { case: "requestRange", value } });
const base64 = (fields) =>
  Buffer.from(
    JSON.stringify(fields, (key, value) => (Buffer.isBuffer(fields[key]) ? fields[key].toString("base64") : value)),
  );

/** The keys that the loads of a mix share, and the last revision that the bystander has seen. */
export class Data {
  revision = 1n;
  readonly keys: number;
  readonly value: Buffer;
  /** Whether one revision may exceed the limit of a response. Watchers then ask for fragments. */
  readonly hasLargeRevisions: boolean;
  readonly maxRewrittenKeys: number;
  readonly #bodies = new Map<string, Uint8Array>();

  constructor({ keys, valueBytes, loads, size }) {
    this.keys = keys;
    this.maxRewrittenKeys = Math.min(keys, Math.ceil(MAX_REWRITTEN_BYTES / size / valueBytes));
    this.value = randomBytes(valueBytes);
    this.hasLargeRevisions = loads.some(({ kind }) => LOADS[kind].hasLargeRevisions);
  }

  /** Returns the revision from which a watcher resumes. */
  resumedRevision(turn: number): bigint {
    const back = BigInt((turn * 7919) % MAX_RESUMED_REVISIONS);
    return this.revision > back ? this.revision - back : 1n;
  }

  /** Returns `count` neighboring keys, or fewer at the end. */
  span(turn: number, count: number) {
    return { key: keyOf(turn % this.keys), rangeEnd: keyOf((turn % this.keys) + count) };
  }

  /** Builds a request about one key only once. */
  body(name: string, turn: number, build: (key: Buffer) => Uint8Array): Uint8Array {
    const id = `${name} ${turn % this.keys}`;
    return this.#bodies.get(id) ?? this.#bodies.set(id, build(keyOf(turn % this.keys))).get(id);
  }
}

function repeated(name, method, request) {
  return ({ connection, data, turn }) =>
    connection.call(
      method,
      {},
      { body: data.body(name, turn, (key) => rawCall(method, request(key, data.value)).body) },
    );
}

/** kube-apiserver's update. */
const update = (result, modRevision) => (key, value) => ({
  compare: [{ key, result, target: Target.MOD, targetUnion: { case: "modRevision", value: modRevision } }],
  success: [put({ key, value })],
  failure: [range({ key })],
});

function watch({ prevKv = false, isResuming = false, bytesPerSecond = Infinity }) {
  return async ({ connection, data, turn, signal, onProgress }) => {
    const startRevision = isResuming ? data.resumedRevision(turn) : 0n;
    const value = { ...ALL_KEYS, prevKv, startRevision, fragment: data.hasLargeRevisions };
    const request = { requestUnion: { case: "createRequest", value } };
    const endMs = isResuming ? performance.now() + 3000 : Infinity;
    for await (const response of connection.stream(Watch.method.watch, request, signal, bytesPerSecond)) {
      if (response?.compactRevision > 0n) return sleep(100);
      if (response?.canceled) throw new Error(response.cancelReason);
      if (!response?.created) onProgress();
      if (signal.aborted || performance.now() > endMs) return;
    }
  };
}

function jsonWatch({ isResuming }) {
  return ({ connection, data, turn, signal, onProgress }) => {
    const create_request = {
      key: ALL_KEYS.key.toString("base64"),
      range_end: ALL_KEYS.rangeEnd.toString("base64"),
      prev_kv: true,
      fragment: data.hasLargeRevisions,
      start_revision: Number(isResuming ? data.resumedRevision(turn) : 0n),
    };
    return connection.post("/v3/watch", Buffer.from(JSON.stringify({ create_request })), { signal, onProgress });
  };
}

function unlessTooLarge(bytes: number, memoryBytes: number) {
  return (error) =>
    bytes > memoryBytes / 8 && NAMES_THE_LIMIT.test(error.message) ? undefined : Promise.reject(error);
}

/** Puts that keep the values of up to `count` keys. Their transaction is small, and rewrites every value. */
function rewrites(data, turn, count) {
  const length = Math.min(count, data.maxRewrittenKeys);
  const keys = Array.from({ length }, (_, index) => keyOf((turn + index) % data.keys));
  return keys.map((key) => put({ key, ignoreValue: true }));
}

/** Writes small keys under a new prefix, which a deletion or a revocation then removes in one revision. */
async function putSmallKeys(connection, turn, lease = 0n) {
  const prefix = `key/small/${turn}/`;
  for (let first = 0; first < SMALL_KEYS; first += MAX_TXN_OPS) {
    const keys = Array.from({ length: MAX_TXN_OPS }, (_, index) => Buffer.from(prefix + (first + index)));
    await connection.call(KV.method.txn, { success: keys.map((key) => put({ key, lease })) });
  }
  return { key: Buffer.from(prefix), rangeEnd: Buffer.from(`${prefix}~`) };
}

/**
 * One turn of a worker for each kind of load. `maxWorkers` keeps a load's backlog short enough to finish. A load with
 * `isStalled` does not read, so the member may close its connections.
 */
export const LOADS = {
  puts: { run: repeated("put", KV.method.put, (key, value) => ({ key, value })) },
  "puts with previous values": { run: repeated("swap", KV.method.put, (key, value) => ({ key, value, prevKv: true })) },
  "kept values with previous values": {
    run: repeated("keep", KV.method.txn, (key) => ({
      success: [put({ key, ignoreValue: true, prevKv: true }), range({ key })],
    })),
  },
  "compressed puts": {
    run({ connection, data }) {
      const body = data.body("gzip", 0, (key) => {
        const plain = rawCall(KV.method.put, { key, value: Buffer.alloc(data.value.length) }).body;
        const message = gzipSync(plain.subarray(PREFIX_BYTES));
        return Buffer.concat([Buffer.of(1), messagePrefix(message.length).subarray(1), message]);
      });
      return connection.call(KV.method.put, {}, { body, headers: { "grpc-encoding": "gzip" } });
    },
  },
  updates: { run: repeated("update", KV.method.txn, update(Result.NOT_EQUAL, 1n)) },
  "stale updates": {
    run: repeated("stale", KV.method.txn, (key, value) => update(Result.EQUAL, 1n)(key, value.subarray(0, 100))),
  },
  "large stale updates": { run: repeated("large stale", KV.method.txn, update(Result.EQUAL, 1n)) },
  "writes that read": {
    maxWorkers: 100,
    run: ({ connection, data, turn }) =>
      connection.call(KV.method.txn, { success: [put({ key: Buffer.from("other") }), range(data.span(turn, 3))] }),
  },
  "writes that list": {
    run: ({ connection }) =>
      connection.call(KV.method.txn, {
        success: [put({ key: Buffer.from("other") }), range({ ...ALL_KEYS, keysOnly: true })],
      }),
  },
  "deletions with previous values": {
    maxWorkers: 100,
    async run({ connection, data, turn }) {
      const key = Buffer.from(`key/deleted/${turn}`);
      await connection.call(KV.method.put, { key, value: data.value });
      await connection.call(KV.method.deleteRange, {
        key,
        rangeEnd: Buffer.from(`key/deleted/${turn}!`),
        prevKv: true,
      });
    },
  },
  leases: {
    maxWorkers: 100,
    async run({ connection, data, turn }) {
      const { ID } = await connection.call(Lease.method.leaseGrant, { TTL: 600n });
      await connection.call(KV.method.put, { key: Buffer.from(`key/leased/${turn}`), value: data.value, lease: ID });
      await connection.call(Lease.method.leaseTimeToLive, { ID, keys: true });
      await connection.call(Lease.method.leaseRevoke, { ID });
    },
  },
  locks: {
    maxWorkers: 30,
    async run({ connection }) {
      const { ID } = await connection.call(Lease.method.leaseGrant, { TTL: 600n });
      await connection.call(Lock.method.lock, { name: Buffer.from("lock"), lease: ID });
      await connection.call(Lease.method.leaseRevoke, { ID });
    },
  },
  "compares of all values": {
    maxWorkers: 2,
    run: ({ connection }) =>
      connection.call(KV.method.txn, {
        compare: [{ ...ALL_KEYS, result: Result.NOT_EQUAL, target: Target.VALUE, targetUnion: ANOTHER_VALUE }],
        success: [put({ key: Buffer.from("other") })],
      }),
  },
  rewrites: {
    maxWorkers: 1,
    hasLargeRevisions: true,
    run: ({ connection, data, turn }) => connection.call(KV.method.txn, { success: rewrites(data, turn, MAX_TXN_OPS) }),
  },
  "nested rewrites": {
    maxWorkers: 1,
    hasLargeRevisions: true,
    run({ connection, data, turn }) {
      const puts = rewrites(data, turn, 4096);
      const branches = Map.groupBy(puts, (_, index) => index >> 6).values();
      const success = [...branches].map((branch) => ({ request: { case: "requestTxn", value: { success: branch } } }));
      return connection.call(KV.method.txn, { success });
    },
  },
  "deletions of many keys": {
    maxWorkers: 1,
    run: async ({ connection, turn }) => connection.call(KV.method.deleteRange, await putSmallKeys(connection, turn)),
  },
  "revocations of many keys": {
    maxWorkers: 1,
    async run({ connection, turn }) {
      const { ID } = await connection.call(Lease.method.leaseGrant, { TTL: 600n });
      await putSmallKeys(connection, `leased/${turn}`, ID);
      await connection.call(Lease.method.leaseRevoke, { ID });
    },
  },
  compactions: {
    maxWorkers: 1,
    async run({ connection, data }) {
      const { revision } = data;
      await sleep(1000);
      await connection.call(KV.method.compact, { revision }).catch((error) => {
        if (!error.message.includes("has been compacted")) throw error;
      });
    },
  },
  gets: { run: repeated("get", KV.method.range, (key) => ({ key })) },
  "gets that grow the cache": {
    maxWorkers: 8,
    run: ({ connection, data, turn }) => connection.call(KV.method.range, { key: keyOf((turn * 7919) % data.keys) }),
  },
  "lists of five keys": {
    maxWorkers: 100,
    run: ({ connection, data, turn }) => connection.call(KV.method.range, data.span(turn, 5)),
  },
  "lists of all keys": {
    maxWorkers: 8,
    run: ({ connection, data, memoryBytes }) =>
      connection
        .call(KV.method.range, data.span(0, data.keys))
        .catch(unlessTooLarge(data.keys * data.value.length, memoryBytes)),
  },
  "lists without values": {
    maxWorkers: 30,
    run: ({ connection }) => connection.call(KV.method.range, { ...ALL_KEYS, keysOnly: true }),
  },
  "read-only transactions": {
    maxWorkers: 100,
    run: ({ connection, data, turn }) =>
      connection.call(KV.method.txn, { success: [range(data.span(turn, 2)), range(data.span(turn + 2, 1))] }),
  },
  "streamed ranges": { maxWorkers: 8, run: ({ connection }) => connection.call(KV.method.rangeStream, ALL_KEYS) },
  "streamed keys": { run: repeated("streamed", KV.method.rangeStream, (key) => ({ key })) },
  snapshots: { maxWorkers: 2, run: ({ connection }) => connection.call(Maintenance.method.snapshot, {}) },
  "JSON puts": {
    maxWorkers: 100,
    run: ({ connection, data, turn }) =>
      connection.post(
        "/v3/kv/put",
        data.body("json", turn, (key) => base64({ key, value: data.value })),
      ),
  },
  "JSON gets": {
    maxWorkers: 100,
    run: ({ connection, data, turn }) => connection.post("/v3/kv/range", base64({ key: keyOf(turn % data.keys) })),
  },
  "JSON puts with previous values": {
    maxWorkers: 100,
    run: ({ connection, data, turn }) =>
      connection.post(
        "/v3/kv/put",
        data.body("json swap", turn, (key) => base64({ key, value: data.value, prev_kv: true })),
      ),
  },
  "JSON lists": {
    maxWorkers: 16,
    run({ connection, data, turn, memoryBytes }) {
      const count = Math.ceil(((1 + (turn % 15)) * 1_000_000) / Math.max(data.value.length, 300));
      const bytes = JSON_FACTOR * count * Math.max(data.value.length, 300);
      return connection.post("/v3/kv/range", base64(data.span(0, count))).catch(unlessTooLarge(bytes, memoryBytes));
    },
  },
  "JSON snapshots": { maxWorkers: 3, run: ({ connection }) => connection.post("/v3/maintenance/snapshot", base64({})) },
  "JSON watchers": { maxWorkers: 30, run: jsonWatch({ isResuming: false }) },
  "resuming JSON watchers": { maxWorkers: 30, run: jsonWatch({ isResuming: true }) },
  watchers: { run: watch({}) },
  "watchers of previous values": { run: watch({ prevKv: true }) },
  "resuming watchers": { maxWorkers: 100, run: watch({ prevKv: true, isResuming: true }) },
  "slow watchers": { maxWorkers: 30, run: watch({ prevKv: true, bytesPerSecond: SLOW_BYTES_PER_SECOND }) },
  "slow lists": {
    maxWorkers: 8,
    run: ({ connection, data, turn }) =>
      connection.call(KV.method.range, data.span(turn, 3), { bytesPerSecond: SLOW_BYTES_PER_SECOND }),
  },
  "stalled watchers": { isStalled: true, run: watch({ prevKv: true, isResuming: true, bytesPerSecond: 1000 }) },
  "stalled lists": {
    isStalled: true,
    run: ({ connection, data, turn }) => connection.call(KV.method.range, data.span(turn, 5), { bytesPerSecond: 1000 }),
  },
};
