import type { Client } from "../../../server/client/client.ts";
import { prefixEnd } from "../../../server/client/key-range-end.ts";
import { watchChanges } from "../../../server/client/watch-changes.ts";
import { PrefixTally, type PrefixUsage } from "./prefix-tally.ts";

/** A page aims at this size. It starts small and at most doubles, because the next values may be much larger. */
const PAGE_BYTES = 4 * 2 ** 20;
const FIRST_PAGE_KEYS = 8;
const PAGE_KEYS_MAX = 500;
const PAGE_LIMIT_MS = 30_000;

/** What to measure. */
export interface UsageQuery {
  readonly prefix: string;
  readonly depth: number;
  /** How long to count writes. With 0, they are not counted. */
  readonly durationMs: number;
  readonly onProgress: (readKeys: number, allKeys: number) => void;
}

interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** Reads all keys below a prefix page by page, and meanwhile watches their changes. */
export async function measureUsage(client: Client, query: UsageQuery): Promise<readonly PrefixUsage[]> {
  const base = Buffer.from(query.prefix);
  const range = { key: base.length > 0 ? base : Uint8Array.of(0), rangeEnd: prefixEnd(base) };
  const tally = new PrefixTally(base.length, query.depth);
  // A refusal shows here at once, while a watch would retry.
  const { count, header } = await client.kv.range(
    { ...range, countOnly: true, serializable: true },
    { timeoutMs: PAGE_LIMIT_MS },
  );
  const failure = new AbortController();
  const signal = AbortSignal.any([failure.signal, AbortSignal.timeout(query.durationMs)]);
  try {
    await Promise.all([
      countKeys(client, range, tally, (readKeys) => query.onProgress(readKeys, Number(count))),
      query.durationMs > 0 &&
        countWrites(client, { ...range, startRevision: Number(header?.revision) + 1, signal }, tally),
    ]);
  } finally {
    failure.abort();
  }
  return tally.rows;
}

/** Each page has its own revision, so a compaction cannot end a long scan. */
async function countKeys(
  client: Client,
  range: KeyRange,
  tally: PrefixTally,
  onPage: (keys: number) => void,
): Promise<void> {
  let [key, limit, readKeys] = [range.key, FIRST_PAGE_KEYS, 0];
  for (;;) {
    const request = { ...range, key, limit: BigInt(limit), serializable: true };
    const { kvs, more } = await client.kv.range(request, { timeoutMs: PAGE_LIMIT_MS });
    for (const kv of kvs) tally.addKey(kv.key, kv.value.length);
    onPage((readKeys += kvs.length));
    const last = kvs.at(-1);
    if (!more || !last) return;
    key = Buffer.concat([last.key, Uint8Array.of(0)]);
    const bytes = kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0);
    limit = Math.min(2 * limit, PAGE_KEYS_MAX, Math.ceil((limit * PAGE_BYTES) / bytes));
  }
}

async function countWrites(
  client: Client,
  options: Parameters<typeof watchChanges>[1],
  tally: PrefixTally,
): Promise<void> {
  for await (const { events } of watchChanges(client, options))
    for (const { kv } of events) if (kv) tally.addWrite(kv.key);
}
