import type { Client } from "../../../server/client/client.ts";
import { readPages, prefixRange, type StoredKey } from "../members/key-pages.ts";

/** The limits for one transaction. They stay within etcd's defaults of 128 operations and 1.5 MiB per request. */
const MAX_TXN_KEYS = 128;
const MAX_TXN_BYTES = 2 ** 20;
/** The protobuf enum values for a compare's result and target. */
const [EQUAL, MOD_REVISION] = [0, 2];
const CALL_OPTIONS = { timeoutMs: 30_000 };

/**
 * Describes how a key's current state differs from its earlier state.
 * - Missing: the key has been deleted.
 * - Changed: the key has a different value.
 * - Leased: the key is missing or changed, but had a lease. It belonged to a client's session, so it is never written.
 */
export interface Difference {
  readonly kind: "Missing" | "Changed" | "Leased";
  readonly past: StoredKey;
  /** The current key's modification revision, or 0 if the key does not exist. */
  readonly modRevision: bigint;
}

/**
 * The client and revision from which the earlier keys are read. Revision 0 means the current revision of the client's
 * cluster.
 */
export interface PastSource {
  readonly client: Client;
  readonly revision: number;
}

/**
 * Compares the earlier and current keys below a prefix, in key order. It holds one page of each in memory. Keys that
 * were created later are ignored.
 */
export async function* differences(past: PastSource, targetClient: Client, prefix: string): AsyncGenerator<Difference> {
  const range = prefixRange(prefix);
  const current = flattenPages(readPages(targetClient, range));
  let cursor = await current.next();
  for await (const key of flattenPages(readPages(past.client, { ...range, revision: BigInt(past.revision) }))) {
    while (!cursor.done && Buffer.compare(cursor.value.key, key.key) < 0) cursor = await current.next();
    const currentKey = !cursor.done && Buffer.compare(cursor.value.key, key.key) === 0 ? cursor.value : undefined;
    if (currentKey && Buffer.compare(currentKey.value, key.value) === 0) continue;
    const kind = key.lease !== 0n ? "Leased" : currentKey ? "Changed" : "Missing";
    yield { kind, past: key, modRevision: currentKey?.modRevision ?? 0n };
  }
}

/** Writes keys in transactions. Each write is guarded by its own compare, so it never replaces a newer write. */
export class GuardedWriter {
  written = 0;
  /**
   * The keys that were not written, because another client changed them after they were compared. `-o json` prints them
   * under the same name.
   */
  readonly overtaken: Uint8Array[] = [];
  readonly #client: Client;
  #batch: Difference[] = [];
  #bytes = 0;

  constructor(client: Client) {
    this.#client = client;
  }

  async add(difference: Difference): Promise<void> {
    const bytes = 2 * difference.past.key.length + difference.past.value.length;
    if (this.#batch.length >= MAX_TXN_KEYS || this.#bytes + bytes > MAX_TXN_BYTES) await this.flush();
    this.#batch.push(difference);
    this.#bytes += bytes;
  }

  async flush(): Promise<void> {
    const batch = this.#batch;
    [this.#batch, this.#bytes] = [[], 0];
    if (batch.length === 0 || (await this.#write(batch))) return;
    for (const difference of batch) if (!(await this.#write([difference]))) this.overtaken.push(difference.past.key);
  }

  async #write(batch: readonly Difference[]): Promise<boolean> {
    const compare = batch.map(({ past: { key }, modRevision: value }) => {
      return { key, result: EQUAL, target: MOD_REVISION, targetUnion: { case: "modRevision", value } } as const;
    });
    const success = batch.map(
      ({ past: { key, value } }) => ({ request: { case: "requestPut", value: { key, value } } }) as const,
    );
    const { succeeded } = await this.#client.kv.txn({ compare, success }, CALL_OPTIONS);
    if (succeeded) this.written += batch.length;
    return succeeded;
  }
}

async function* flattenPages(keyPages: AsyncIterable<readonly StoredKey[]>): AsyncGenerator<StoredKey, void> {
  for await (const page of keyPages) yield* page;
}
