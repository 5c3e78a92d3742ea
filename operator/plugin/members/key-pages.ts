import type { Client } from "../../../server/client/client.ts";
import { prefixEnd } from "../../../server/client/prefix-end.ts";
import { PluginError } from "../plugin-error.ts";

/**
 * The target size of a page. The number of keys per page starts small and at most doubles each time, because later
 * values may be much larger.
 */
const PAGE_BYTES = 4 * 2 ** 20;
const FIRST_PAGE_KEYS = 8;
const MAX_PAGE_KEYS = 500;
const PAGE_TIMEOUT_MS = 30_000;

export type StoredKey = Awaited<ReturnType<Client["kv"]["range"]>>["kvs"][number];

export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** Returns the range of all keys with a prefix. */
export function prefixRange(prefix: string): KeyRange {
  const bytes = Buffer.from(prefix);
  return { key: bytes.length > 0 ? bytes : Uint8Array.of(0), rangeEnd: prefixEnd(bytes) };
}

/**
 * Reads a range page by page. If no revision is given, each page is read at the cluster's current revision, so a
 * compaction cannot interrupt a long scan.
 */
export async function* readPages(
  client: Client,
  range: KeyRange & { readonly revision?: bigint; readonly serializable?: boolean },
): AsyncGenerator<readonly StoredKey[]> {
  let [key, limit] = [range.key, FIRST_PAGE_KEYS];
  for (;;) {
    const { kvs, more } = await client.kv.range(
      { ...range, key, limit: BigInt(limit) },
      { timeoutMs: PAGE_TIMEOUT_MS },
    );
    yield kvs;
    const last = kvs.at(-1);
    if (!more) return;
    if (!last || Buffer.compare(last.key, key) < 0)
      throw new PluginError("the member announced more keys, but returned no later key: check any proxy before it");
    key = Buffer.concat([last.key, Uint8Array.of(0)]);
    const bytes = kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0);
    limit = Math.min(2 * limit, MAX_PAGE_KEYS, Math.ceil((limit * PAGE_BYTES) / bytes));
  }
}
