import type { Client } from "../../../server/client/client.ts";
import { watchChanges } from "../../../server/client/watch-changes.ts";
import { readPages, prefixRange, type KeyRange } from "../members/key-pages.ts";
import { PrefixCounter, type PrefixUsage } from "./prefix-counter.ts";

const COUNT_TIMEOUT_MS = 30_000;

/** The options of `measureUsage`. */
export interface UsageQuery {
  readonly prefix: string;
  readonly depth: number;
  /** How long to count writes. With 0, they are not counted. */
  readonly durationMs: number;
  readonly onProgress: (readKeys: number, totalKeys: number) => void;
}

/**
 * Measures the keys, bytes and writes under a prefix. It reads all keys page by page, and meanwhile counts their
 * changes with a watch.
 */
export async function measureUsage(client: Client, query: UsageQuery): Promise<readonly PrefixUsage[]> {
  const range = prefixRange(query.prefix);
  const counter = new PrefixCounter(Buffer.byteLength(query.prefix), query.depth);
  // This read fails immediately if access is denied, whereas a watch would retry.
  const { count, header } = await client.kv.range(
    { ...range, countOnly: true, serializable: true },
    { timeoutMs: COUNT_TIMEOUT_MS },
  );
  const watchAbort = new AbortController();
  const signal = AbortSignal.any([watchAbort.signal, AbortSignal.timeout(query.durationMs)]);
  try {
    await Promise.all([
      countKeys(client, range, counter, (readKeys) => query.onProgress(readKeys, Number(count))),
      query.durationMs > 0 &&
        countWrites(client, { ...range, startRevision: Number(header?.revision) + 1, signal }, counter),
    ]);
  } finally {
    watchAbort.abort();
  }
  return counter.rows;
}

async function countKeys(
  client: Client,
  range: KeyRange,
  counter: PrefixCounter,
  onPage: (keys: number) => void,
): Promise<void> {
  let readKeys = 0;
  for await (const page of readPages(client, { ...range, serializable: true })) {
    for (const { key, value } of page) counter.addKey(key, value.length);
    onPage((readKeys += page.length));
  }
}

async function countWrites(
  client: Client,
  options: Parameters<typeof watchChanges>[1],
  counter: PrefixCounter,
): Promise<void> {
  for await (const { events } of watchChanges(client, options))
    for (const { kv } of events) if (kv) counter.addWrite(kv.key);
}
