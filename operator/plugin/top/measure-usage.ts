import type { Client } from "../../../server/client/client.ts";
import { watchChanges } from "../../../server/client/watch-changes.ts";
import { pages, prefixRange, type KeyRange } from "../members/key-pages.ts";
import { PrefixTally, type PrefixUsage } from "./prefix-tally.ts";

const COUNT_LIMIT_MS = 30_000;

/** What to measure. */
export interface UsageQuery {
  readonly prefix: string;
  readonly depth: number;
  /** How long to count writes. With 0, they are not counted. */
  readonly durationMs: number;
  readonly onProgress: (readKeys: number, allKeys: number) => void;
}

/** Reads all keys below a prefix page by page, and meanwhile watches their changes. */
export async function measureUsage(client: Client, query: UsageQuery): Promise<readonly PrefixUsage[]> {
  const range = prefixRange(query.prefix);
  const tally = new PrefixTally(Buffer.byteLength(query.prefix), query.depth);
  // A refusal shows here at once, while a watch would retry.
  const { count, header } = await client.kv.range(
    { ...range, countOnly: true, serializable: true },
    { timeoutMs: COUNT_LIMIT_MS },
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

async function countKeys(
  client: Client,
  range: KeyRange,
  tally: PrefixTally,
  onPage: (keys: number) => void,
): Promise<void> {
  let readKeys = 0;
  for await (const page of pages(client, { ...range, serializable: true })) {
    for (const { key, value } of page) tally.addKey(key, value.length);
    onPage((readKeys += page.length));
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
