import { Event_EventType, type Event } from "../lib/proto/gen/kv_pb.js";
import type { ResponseOp } from "../lib/proto/gen/rpc_pb.js";
import { Code, RpcError } from "../lib/rpc/status.ts";
import type { Client } from "./client.ts";
import { CompactedError } from "./compacted-error.ts";
import { Entry } from "./entry.ts";
import { prefixEnd } from "./prefix-end.ts";
import { toCompare, toRequestOp, valueBytes, type KeyEncoder, type Transaction } from "./transaction.ts";
import { watchChanges } from "./watch-changes.ts";

export interface ReadOptions {
  /**
   * The revision to read. Defaults to the current one. If it has been compacted, the read throws a `CompactedError`.
   */
  readonly revision?: number;
  /**
   * If true, the member responds from its own data without contacting the others. The read is faster, but may be stale.
   * By default, reads are linearizable.
   */
  readonly isSerializable?: boolean;
}

export interface ListOptions extends ReadOptions {
  readonly limit?: number;
}

/** The result of `KeySpace.list`: the matching entries, all read at one revision. */
export interface Listing {
  readonly entries: readonly Entry[];
  /**
   * The store's revision when it served the read. After listing the current state, watch from `revision + 1` to receive
   * every later change.
   */
  readonly revision: number;
  /** Whether more keys matched than `limit` allowed. */
  readonly hasMore: boolean;
}

/**
 * A put or a delete of one key. `previous` is set only if the watch was started with `withPrevious` and the key existed
 * before the change.
 */
export type Change =
  | { readonly kind: "put"; readonly key: string; readonly entry: Entry; readonly previous: Entry | undefined }
  | { readonly kind: "delete"; readonly key: string; readonly previous: Entry | undefined };

/**
 * All changes of one or more revisions, up to `revision`. An empty `changes` is a progress report: nothing else has
 * changed up to that revision.
 */
export interface Changes {
  readonly revision: number;
  readonly changes: readonly Change[];
}

export interface WatchKeysOptions {
  /** Watches this key only. If neither `key` nor `under` is set, the watch covers the whole key space. */
  readonly key?: string;
  /** Watches all keys that start with this prefix. Ignored if `key` is set. */
  readonly under?: string;
  /** The first revision to deliver. By default, the watch delivers only changes made after it starts. */
  readonly fromRevision?: number;
  /** If true, each change includes the key's earlier entry in `previous`. */
  readonly withPrevious?: boolean;
  /** If true, the watch also yields periodic progress reports, which have no changes. */
  readonly withProgress?: boolean;
  readonly signal?: AbortSignal;
}

/** The result of `KeySpace.transact`. */
export interface TransactionResult {
  /**
   * True if all conditions held, so that the transaction's `do` operations ran. False if its `otherwise` operations
   * ran.
   */
  readonly succeeded: boolean;
  readonly revision: number;
  /** The results of the `get` operations that ran, in order. An element is undefined if its key does not exist. */
  readonly found: readonly (Entry | undefined)[];
}

/**
 * Reads, writes and watches the keys under one prefix. The prefix is added to every key that you pass in, and removed
 * from every key that is returned.
 */
export class KeySpace {
  readonly #client: Client;
  readonly #prefix: string;
  readonly #prefixBytes: number;
  readonly #keyEncoder: KeyEncoder;

  constructor(client: Client, prefix = "") {
    this.#client = client;
    this.#prefix = prefix;
    this.#prefixBytes = valueBytes(prefix).length;
    this.#keyEncoder = {
      encodeKey: (key) => valueBytes(prefix + key),
      prefixRange: (under) => {
        const key = valueBytes(prefix + under);
        // An empty key is invalid, so the range of all keys starts at the smallest valid key, a zero byte.
        return key.length === 0
          ? { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) }
          : { key, rangeEnd: prefixEnd(key) };
      },
    };
  }

  /** Returns a nested key space, whose prefix is this one's followed by `prefix`. */
  under(prefix: string): KeySpace {
    return new KeySpace(this.#client, this.#prefix + prefix);
  }

  async get(key: string, options: ReadOptions = {}): Promise<Entry | undefined> {
    return (await this.#range({ key: this.#keyEncoder.encodeKey(key) }, options)).entries[0];
  }

  /** Returns the entries whose keys start with `under`, sorted by key. By default, it lists the whole key space. */
  list(under = "", { limit = 0, ...options }: ListOptions = {}): Promise<Listing> {
    return this.#range({ ...this.#keyEncoder.prefixRange(under), limit: BigInt(limit) }, options);
  }

  /**
   * Sets the value of a key, and returns the revision of the write. With `leaseId`, the key is deleted when that lease
   * expires or is revoked.
   */
  async put(key: string, value: string | Uint8Array, { leaseId = 0n }: { leaseId?: bigint } = {}): Promise<number> {
    const request = { key: this.#keyEncoder.encodeKey(key), value: valueBytes(value), lease: leaseId };
    return Number((await this.#client.kv.put(request)).header?.revision);
  }

  /** Deletes a key, and returns whether it existed. */
  async delete(key: string): Promise<boolean> {
    return (await this.#client.kv.deleteRange({ key: this.#keyEncoder.encodeKey(key) })).deleted > 0n;
  }

  /**
   * Deletes all keys that start with `under`, and returns how many were deleted. An empty string deletes the whole key
   * space.
   */
  async deleteUnder(under: string): Promise<number> {
    return Number((await this.#client.kv.deleteRange(this.#keyEncoder.prefixRange(under))).deleted);
  }

  /** Runs an atomic transaction on the keys of this key space. */
  async transact({ when = [], do: operations = [], otherwise = [] }: Transaction): Promise<TransactionResult> {
    const { succeeded, header, responses } = await this.#client.kv.txn({
      compare: when.map((condition) => toCompare(condition, this.#keyEncoder)),
      success: operations.map((operation) => toRequestOp(operation, this.#keyEncoder)),
      failure: otherwise.map((operation) => toRequestOp(operation, this.#keyEncoder)),
    });
    return {
      succeeded,
      revision: Number(header?.revision),
      found: responses.flatMap((response) => this.#toEntries(response)),
    };
  }

  /**
   * Yields every change once and in order, across broken connections and member failures. To stop watching, leave the
   * loop or abort `signal`.
   *
   * Throws a `CompactedError` if changes were compacted before they could be delivered, and a `WatchRefusedError` if
   * the server rejects the watch.
   */
  async *watch(options: WatchKeysOptions = {}): AsyncGenerator<Changes, void> {
    const { key, under = "", fromRevision, withPrevious = false, withProgress = false, signal } = options;
    const range = key === undefined ? this.#keyEncoder.prefixRange(under) : { key: this.#keyEncoder.encodeKey(key) };
    const batches = watchChanges(this.#client, {
      ...range,
      ...(fromRevision !== undefined && { startRevision: fromRevision }),
      prevKv: withPrevious,
      progressNotify: withProgress,
      ...(signal && { signal }),
    });
    for await (const { revision, events } of batches) {
      yield { revision, changes: events.map((event) => this.#toChange(event)) };
    }
  }

  async #range(
    request: { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array; readonly limit?: bigint },
    { revision = 0, isSerializable = false }: ReadOptions,
  ): Promise<Listing> {
    try {
      const response = await this.#client.kv.range({
        ...request,
        revision: BigInt(revision),
        serializable: isSerializable,
      });
      const entries = response.kvs.map((kv) => new Entry(kv, this.#prefixBytes));
      return { entries, revision: Number(response.header?.revision), hasMore: response.more };
    } catch (error) {
      if (!isCompacted(error)) throw error;
      throw new CompactedError(undefined, { cause: error });
    }
  }

  #toEntries({ response }: ResponseOp): readonly (Entry | undefined)[] {
    if (response.case !== "responseRange") return [];
    const [kv] = response.value.kvs;
    return [kv && new Entry(kv, this.#prefixBytes)];
  }

  #toChange({ type, kv, prevKv }: Event): Change {
    if (kv === undefined)
      throw new TypeError(
        "the server sent a watch event without a key: check that the endpoint serves the etcd v3 API",
      );
    const entry = new Entry(kv, this.#prefixBytes);
    const previous = prevKv && new Entry(prevKv, this.#prefixBytes);
    return type === Event_EventType.DELETE
      ? { kind: "delete", key: entry.key, previous }
      : { kind: "put", key: entry.key, entry, previous };
  }
}

function isCompacted(error: unknown): boolean {
  return error instanceof RpcError && error.code === Code.OUT_OF_RANGE && error.message.includes("compacted");
}
