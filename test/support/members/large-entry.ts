import { setTimeout as sleep } from "node:timers/promises";
import { seriesValue } from "#/operator/types/metrics-text.ts";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import type { ClusterMember } from "./cluster.ts";

const VALUE_BYTES = 1_000_000;
const TIMEOUT_MS = 120_000;
/** A member with 256 MiB has flushed a few pieces once it has fetched this many of the values. */
const FETCHES_BEFORE_KILL = 8;

export const LARGE_KEYS = { key: Buffer.from("key/"), rangeEnd: Buffer.from("key0") };

export const largeKey = (n: number): Buffer => Buffer.from(`key/${String(n).padStart(2, "0")}`);
export const hasLargeValue = (n: number, { value }): boolean => Buffer.alloc(VALUE_BYTES, n).equals(value);

export async function putLargeValues({ client }: ClusterMember, count: number): Promise<void> {
  for (let n = 0; n < count; n++)
    await client.call(KV.method.put, { key: largeKey(n), value: Buffer.alloc(VALUE_BYTES, n) }, TIMEOUT_MS);
}

/** Rewrites the values in one small transaction. */
export function rewriteLargeValues({ client }: ClusterMember, count: number) {
  const puts = Array.from({ length: count }, (_, n) => ({ key: largeKey(n), ignoreValue: true }));
  return client.call(
    KV.method.txn,
    { success: puts.map((value) => ({ request: { case: "requestPut", value } })) },
    TIMEOUT_MS,
  );
}

/** Kills the member between two pieces of that transaction, or after it if the member writes none. */
export async function killWithinRewrite(member: ClusterMember, count: number): Promise<void> {
  const rewrite = rewriteLargeValues(member, count).catch(() => true);
  const isWithin = async (): Promise<boolean> => {
    const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text();
    return seriesValue(metrics, "kvorum_value_cache_misses_total") >= FETCHES_BEFORE_KILL;
  };
  while (!(await Promise.race([rewrite, sleep(1)])) && !(await isWithin()));
  await member.kill();
}

/** Returns the number of the keys, whether the first has its value, and all their distinct versions. */
export async function describeLargeValues({ client }: ClusterMember) {
  const { kvs } = await client.range({ ...LARGE_KEYS, keysOnly: true }, TIMEOUT_MS);
  const [first] = (await client.range({ key: largeKey(0) }, TIMEOUT_MS)).kvs;
  return [kvs.length, hasLargeValue(0, first), ...new Set(kvs.map(({ version }) => Number(version)))];
}
