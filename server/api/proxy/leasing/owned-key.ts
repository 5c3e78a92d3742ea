import { create } from "@bufbuild/protobuf";
import { KeyValueSchema, type KeyValue } from "../../../lib/proto/gen/kv_pb.js";
import type { KeyChange } from "../keys/changed-keys.ts";

/**
 * The maximum number of unsettled writes to a key. Further writes must wait. A write is unsettled while it is in
 * flight, and afterward until its change has been applied to the cached state.
 */
const MAX_UNSETTLED_WRITES = 128;

/** A key that this proxy owns. No other writer changes it, so its cached state is current. */
export class OwnedKey {
  /** The create revision of the leasing key, which records in the cluster that this proxy owns the key. */
  readonly revision: bigint;
  /** When the key was last read. */
  readAtMs: number;
  #kv: KeyValue | undefined;
  #writesInFlight = 0;
  #unsettled: KeyChange[] = [];
  #settled = Promise.withResolvers<void>();

  constructor(revision: bigint, kv: KeyValue | undefined, nowMs: number) {
    this.revision = revision;
    this.#kv = kv;
    this.readAtMs = nowMs;
  }

  /**
   * Whether the cached state is valid. While writes are in flight, the proxy cannot determine which of them the cluster
   * has applied.
   */
  get isSettled(): boolean {
    return this.#writesInFlight === 0;
  }

  /** The key's current record, or undefined if the key does not exist. */
  get kv(): KeyValue | undefined {
    return this.#kv;
  }

  /** A promise that resolves once the writes have settled, or undefined if another write may start immediately. */
  get backpressure(): Promise<void> | undefined {
    return this.#writesInFlight + this.#unsettled.length >= MAX_UNSETTLED_WRITES ? this.#settled.promise : undefined;
  }

  /** Records the start of a write. Call `end` with the changes that took effect. Responses may arrive out of order. */
  beginWrite(): { readonly end: (changes: readonly KeyChange[]) => void } {
    this.#writesInFlight++;
    return {
      end: (changes) => {
        this.#writesInFlight--;
        this.#unsettled.push(...changes);
        if (this.#writesInFlight === 0) this.#settle();
      },
    };
  }

  #settle(): void {
    const inOrder = this.#unsettled.toSorted((a, b) => Number(a.revision - b.revision));
    for (const change of inOrder) this.#kv = applyChange(this.#kv, change);
    this.#unsettled = [];
    this.#settled.resolve();
    this.#settled = Promise.withResolvers();
  }
}

/** Returns the record that results from applying a change to a key without a lease. */
function applyChange(kv: KeyValue | undefined, { key, revision, put }: KeyChange): KeyValue | undefined {
  if (!put) return undefined;
  return create(KeyValueSchema, {
    key: key.slice(),
    createRevision: kv?.createRevision ?? revision,
    modRevision: revision,
    version: (kv?.version ?? 0n) + 1n,
    value: put.ignoreValue && kv ? kv.value : put.value.slice(),
  });
}
