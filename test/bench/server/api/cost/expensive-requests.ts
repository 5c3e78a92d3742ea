import type { MessageInitShape } from "@bufbuild/protobuf";
import {
  Compare_CompareResult as Result,
  Compare_CompareTarget as Target,
  KV,
  Lease,
  RangeRequest_SortOrder as Order,
  RangeRequest_SortTarget as SortTarget,
  type RequestOpSchema,
  type TxnRequestSchema,
} from "#/server/lib/proto/gen/rpc_pb.js";
import type { Cluster } from "#/test/support/members/cluster.ts";
import { bytes, details, type EtcdClient } from "#/test/support/clients/etcd-client.ts";

type Operation = MessageInitShape<typeof RequestOpSchema>;
type Txn = MessageInitShape<typeof TxnRequestSchema>;

/** A request that is well-formed and allowed, but expensive. */
export interface ExpensiveRequest {
  readonly name: string;
  /**
   * Sends the request and resolves with its outcome: a short summary or the server's error message. `url` is the URL of
   * the client's member.
   */
  send(client: EtcdClient, url: string): Promise<string>;
}

/** The number of keys that exist before the first request. */
export const KEYS = 50_000;
/** The number of those keys that are attached to a lease. */
const LEASED_KEYS = 20_000;
const LEASE = 77n;
const TIMEOUT_MS = 120_000;
const PUTS_PER_TXN = 100;
const VALUE = "v".repeat(100);

const allKeys = { key: bytes("key/"), rangeEnd: bytes("key0") };

/** Writes the initial keys, 100 per transaction. */
export async function fill(cluster: Cluster): Promise<void> {
  const { client } = await cluster.leader();
  await client.call(Lease.method.leaseGrant, { ID: LEASE, TTL: 3600n });
  const batches = Array.from({ length: KEYS / PUTS_PER_TXN }, (_, batch) => batch);
  await Promise.all(
    Array.from({ length: 8 }, async () => {
      for (let batch = batches.pop(); batch !== undefined; batch = batches.pop()) {
        const success = Array.from({ length: PUTS_PER_TXN }, (_, index) => keyPut(PUTS_PER_TXN * batch + index));
        await client.call(KV.method.txn, { success }, TIMEOUT_MS);
      }
    }),
  );
}

function keyPut(index: number): Operation {
  return put(`key/${String(index).padStart(6, "0")}`, VALUE, index < LEASED_KEYS ? LEASE : 0n);
}

/** Returns the requests in the order in which they must run, because the last ones delete the keys. */
export function expensiveRequests(): readonly ExpensiveRequest[] {
  const everyValue = {
    ...allKeys,
    target: Target.VALUE,
    result: Result.NOT_EQUAL,
    targetUnion: { case: "value", value: bytes("x") },
  } as const;
  const everyRevision = {
    ...allKeys,
    target: Target.MOD,
    result: Result.GREATER,
    targetUnion: { case: "modRevision", value: 1n },
  } as const;
  return [
    txn("15,000 puts and 15,000 deletes, nested", {
      success: nested([32, 32], 30, (index) =>
        index % 2 === 0 ? put(`txn/${String(index)}`, "") : remove(`gone/${String(index)}`),
      ),
    }),
    txn("a transaction that exceeds the request size limit", {
      success: nested([40, 40], 40, (index) => remove(`${"long".repeat(4)}/${String(index)}`)),
    }),
    txn("32 ranges over all keys", { success: times(32, () => range()) }),
    txn("128 counts of all keys", { success: times(128, () => range({ countOnly: true })) }),
    txn("all values compared, in a nested transaction", {
      success: [{ request: { case: "requestTxn", value: { compare: [everyValue] } } }, put("after", "")],
    }),
    txn("all revisions compared 16 times", { compare: times(16, () => everyRevision), success: [put("after", "")] }),
    txn("8 ranges over all keys, and a put", { success: [...times(8, () => range()), put("after", "")] }),
    call("all keys sorted by value", (client) =>
      client.call(
        KV.method.range,
        { ...allKeys, sortOrder: Order.DESCEND, sortTarget: SortTarget.VALUE, limit: 10n },
        TIMEOUT_MS,
      ),
    ),
    call("a lease with 20,000 keys revoked", (client) =>
      client.call(Lease.method.leaseRevoke, { ID: LEASE }, TIMEOUT_MS),
    ),
    call("3000 keys of 16 KiB on a lease, put and revoked", (client) => leaseLongKeys(client, 3000, 16_400)),
    call("all keys deleted, returning their previous values", (client) =>
      client.call(KV.method.deleteRange, { ...allKeys, prevKv: true }, TIMEOUT_MS),
    ),
    call("a range over keys that are deleted", (client) => client.call(KV.method.range, allKeys, TIMEOUT_MS)),
  ];
}

/** Puts long keys that differ only in their last characters on one lease, and then revokes the lease. */
async function leaseLongKeys(client: EtcdClient, count: number, length: number): Promise<void> {
  const { ID } = await client.call(Lease.method.leaseGrant, { TTL: 3600n }, TIMEOUT_MS);
  for (let index = 0; index < count; index += 10) {
    const success = Array.from({ length: 10 }, (_, i) => put(String(index + i).padStart(length, "z"), "", ID));
    await client.call(KV.method.txn, { success }, TIMEOUT_MS);
  }
  await client.call(Lease.method.leaseRevoke, { ID }, TIMEOUT_MS);
}

/** Wraps a transaction as an `ExpensiveRequest`. */
export function txn(name: string, request: Txn): ExpensiveRequest {
  return call(name, (client) => client.call(KV.method.txn, request, TIMEOUT_MS));
}

/** Wraps any call as an `ExpensiveRequest`. */
export function call(name: string, send: (client: EtcdClient) => Promise<unknown>): ExpensiveRequest {
  return { name, send: (client) => send(client).then(() => "answered", details) };
}

/**
 * Builds a tree of transactions. `levels` gives the number of branches at each level, and `leaves` the number of
 * operations in each innermost transaction.
 */
function nested(levels: readonly number[], leaves: number, leaf: (index: number) => Operation): Operation[] {
  let index = 0;
  const build = ([width, ...deeper]: readonly number[]): Operation[] =>
    width === undefined
      ? times(leaves, () => leaf(index++))
      : times(width, () => ({ request: { case: "requestTxn", value: { success: build(deeper) } } }));
  return build(levels);
}

function times<T>(count: number, make: () => T): T[] {
  return Array.from({ length: count }, make);
}

function put(key: string, value: string, lease = 0n): Operation {
  return { request: { case: "requestPut", value: { key: bytes(key), value: bytes(value), lease } } };
}

function remove(key: string): Operation {
  return { request: { case: "requestDeleteRange", value: { key: bytes(key) } } };
}

function range(extra: object = {}): Operation {
  return { request: { case: "requestRange", value: { ...allKeys, ...extra } } };
}
