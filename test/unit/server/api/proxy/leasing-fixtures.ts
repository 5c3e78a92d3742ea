import { create } from "@bufbuild/protobuf";
import { onTestFinished } from "vitest";
import {
  CompareSchema,
  DeleteRangeRequestSchema,
  PutRequestSchema,
  RangeRequestSchema,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { NO_ORIGIN } from "#/server/api/proxy/upstream/upstream.ts";
import type { UpstreamKv } from "#/server/api/proxy/upstream/upstream-kv.ts";
import { settled } from "#/test/support/time/manual-timing.ts";
import { bytes, text } from "#/test/support/storage/test-machine.ts";
import { LeasedCluster, type NetworkLink } from "./leased-cluster.ts";

/**
 * Creates a cluster with two leasing proxies, and waits until each has its lease. A leasing proxy takes ownership of
 * the keys that it reads, so that it can serve them from its cache.
 */
export async function startLeasingProxies(links: { readonly first?: NetworkLink; readonly second?: NetworkLink } = {}) {
  const cluster = new LeasedCluster();
  const [first, second] = [cluster.proxy(links.first), cluster.proxy(links.second)];
  onTestFinished(async () => {
    void first.close();
    void second.close();
    await cluster.timing.advance(10_000);
  });
  for (let iteration = 0; iteration < 4; iteration++) await settled();
  return { cluster, first, second };
}

/** Puts a key. */
export const put = (kv: UpstreamKv, key: string, value: string, options: object = {}) =>
  kv.put(create(PutRequestSchema, { key: bytes(key), value: bytes(value), ...options }), NO_ORIGIN);

/** Reads a key. */
export const read = async (kv: UpstreamKv, key: string, options: object = {}) =>
  kv.range(create(RangeRequestSchema, { key: bytes(key), ...options }), NO_ORIGIN);

/** Returns the value of a key, or an empty string if the key does not exist. */
export const readValue = async (kv: UpstreamKv, key: string) => text((await read(kv, key)).kvs[0]?.value);

/** Deletes a key, or a range of them. */
export const remove = (kv: UpstreamKv, key: string, rangeEnd = "") =>
  kv.deleteRange(create(DeleteRangeRequestSchema, { key: bytes(key), rangeEnd: bytes(rangeEnd) }), NO_ORIGIN);

/** Builds a put operation for a transaction. */
export const putOp = (key: string, value: string, options: object = {}) =>
  ({ request: { case: "requestPut", value: { key: bytes(key), value: bytes(value), ...options } } }) as const;

/** Builds a delete operation for a transaction. */
export const deleteOp = (key: string, rangeEnd = "") =>
  ({ request: { case: "requestDeleteRange", value: { key: bytes(key), rangeEnd: bytes(rangeEnd) } } }) as const;

/** Builds a range operation for a transaction. */
export const readOp = (key: string, options: object = {}) =>
  ({ request: { case: "requestRange", value: { key: bytes(key), ...options } } }) as const;

/** Builds a comparison that succeeds if the key has this value. */
export const valueIs = (key: string, value: string) =>
  create(CompareSchema, { key: bytes(key), target: 3, targetUnion: { case: "value", value: bytes(value) } });
