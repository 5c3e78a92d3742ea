import { byteString, bytesOf, type ByteString } from "../../../lib/base/byte-string.ts";
import type { KeyValue } from "../../../lib/proto/gen/kv_pb.js";
import type { KeyInterval } from "../keys/key-namespace.ts";
import { spanContains, spanOf, type KeySpan } from "../keys/key-span.ts";
import { OwnedKey } from "./owned-key.ts";

/**
 * The maximum number of keys that a proxy owns. Each owned key adds a leasing key to the cluster, which records the
 * owner. All of a proxy's leasing keys are attached to one lease.
 */
const MAX_OWNED_KEYS = 8192;
/** A key that has not been read for this long may be released to make space for another. */
const IDLE_MS = 60_000;
/**
 * How long a postponed key is not acquired. A key is postponed after a failed acquisition, and after another proxy has
 * requested its release, so that the other proxy can write (etcd's revokeBackoff).
 */
const POSTPONE_MS = 2000;
/** The maximum number of keys whose acquisition is postponed. The oldest entry is evicted first. */
const MAX_POSTPONED_KEYS = 8192;

/** An attempt to acquire a key. The caller must always call `finish`. */
export interface Acquisition {
  /** Records that the proxy owns the key, unless that ownership has already ended. */
  commit(revision: bigint, kv: KeyValue | undefined): void;
  finish(): void;
}

interface PendingAcquisition {
  readonly finished: PromiseWithResolvers<void>;
  /** Any ownership whose leasing key was created at or before this revision has already ended. */
  endedUpToRevision: bigint;
}

/**
 * Tracks the keys that the proxy owns, is acquiring or is releasing. In etcd's leasing protocol, a proxy may serve the
 * keys that it owns from its cache. This class does no I/O: its callers report what happens in the cluster.
 */
export class LeasedKeys {
  readonly #nowMs: () => number;
  readonly #maxOwned: number;
  /** The owned keys, ordered from least to most recently read. */
  readonly #owned = new Map<ByteString, OwnedKey>();
  readonly #acquiring = new Map<ByteString, PendingAcquisition>();
  readonly #releasing = new Map<ByteString, number>();
  readonly #postponed = new Map<ByteString, number>();
  readonly #blockedSpans = new Set<readonly KeySpan[]>();

  constructor(nowMs: () => number, maxOwned = MAX_OWNED_KEYS) {
    this.#nowMs = nowMs;
    this.#maxOwned = maxOwned;
  }

  get size(): number {
    return this.#owned.size;
  }

  /**
   * Returns an owned key for a read, and marks it as recently read. Returns undefined if the read must go to the
   * cluster.
   */
  read(key: Uint8Array): OwnedKey | undefined {
    const id = byteString(key);
    const owned = this.#owned.get(id);
    if (!owned?.isSettled) return undefined;
    owned.readAtMs = this.#nowMs();
    this.#owned.delete(id);
    this.#owned.set(id, owned);
    return owned;
  }

  /** Returns an owned key for a write, even if other writes are in flight. */
  owned(key: Uint8Array): OwnedKey | undefined {
    return this.#owned.get(byteString(key));
  }

  /**
   * Returns the least recently read key, if the limit of owned keys is reached and that key has been idle for
   * `IDLE_MS`.
   */
  evictionCandidate(): readonly [key: Uint8Array, owned: OwnedKey] | undefined {
    if (this.#owned.size < this.#maxOwned) return undefined;
    for (const [id, owned] of this.#owned) {
      return this.#nowMs() - owned.readAtMs < IDLE_MS ? undefined : [bytesOf(id), owned];
    }
    return undefined;
  }

  mayAcquire(key: Uint8Array): boolean {
    const id = byteString(key);
    if (this.#owned.size + this.#acquiring.size >= this.#maxOwned) return false;
    if (this.#owned.has(id) || this.#acquiring.has(id) || this.#releasing.has(id)) return false;
    for (const spans of this.#blockedSpans) if (spans.some((span) => spanContains(span, id))) return false;
    const notBeforeMs = this.#postponed.get(id);
    if (notBeforeMs === undefined) return true;
    if (this.#nowMs() < notBeforeMs) return false;
    this.#postponed.delete(id);
    return true;
  }

  /**
   * Returns a promise that resolves when the key's current acquisition finishes, or undefined if none is in progress.
   */
  pendingAcquisition(key: Uint8Array): Promise<void> | undefined {
    return this.#acquiring.get(byteString(key))?.finished.promise;
  }

  beginAcquisition(key: Uint8Array): Acquisition {
    const id = byteString(key);
    const pending: PendingAcquisition = { finished: Promise.withResolvers(), endedUpToRevision: -1n };
    this.#acquiring.set(id, pending);
    return {
      commit: (revision, kv) => {
        const isObsolete = revision <= pending.endedUpToRevision || this.#acquiring.get(id) !== pending;
        if (!isObsolete) this.#owned.set(id, new OwnedKey(revision, kv, this.#nowMs()));
      },
      finish: () => {
        if (this.#acquiring.get(id) === pending) this.#acquiring.delete(id);
        pending.finished.resolve();
      },
    };
  }

  /**
   * Ends the ownership of a key if its leasing key was created at or before `upToRevision`. This also applies to an
   * acquisition whose response has not arrived yet.
   */
  endOwnership(key: Uint8Array, upToRevision: bigint): void {
    const id = byteString(key);
    const owned = this.#owned.get(id);
    if (owned && owned.revision <= upToRevision) this.#owned.delete(id);
    const pending = this.#acquiring.get(id);
    if (pending && pending.endedUpToRevision < upToRevision) pending.endedUpToRevision = upToRevision;
  }

  /**
   * Ends ownership like `endOwnership`, and blocks new acquisitions until `finish` is called, because the leasing key
   * may still exist.
   */
  beginRelease(key: Uint8Array, upToRevision: bigint): { finish(): void } {
    const id = byteString(key);
    this.endOwnership(key, upToRevision);
    this.#releasing.set(id, (this.#releasing.get(id) ?? 0) + 1);
    return {
      finish: () => {
        const remaining = (this.#releasing.get(id) ?? 1) - 1;
        if (remaining === 0) this.#releasing.delete(id);
        else this.#releasing.set(id, remaining);
      },
    };
  }

  /** Prevents the key from being acquired for `POSTPONE_MS`. */
  postpone(key: Uint8Array): void {
    const id = byteString(key);
    this.#postponed.delete(id);
    this.#postponed.set(id, this.#nowMs() + POSTPONE_MS);
    if (this.#postponed.size <= MAX_POSTPONED_KEYS) return;
    for (const oldest of this.#postponed.keys()) {
      this.#postponed.delete(oldest);
      return;
    }
  }

  /** Prevents keys in these intervals from being acquired until `finish` is called. */
  blockAcquisition(intervals: readonly KeyInterval[]): { finish(): void } {
    const spans = intervals.map(spanOf);
    this.#blockedSpans.add(spans);
    return { finish: () => void this.#blockedSpans.delete(spans) };
  }

  /** Drops all ownership. It is called when the leasing session ends. */
  forgetAll(): void {
    this.#owned.clear();
    this.#acquiring.clear();
  }
}
