import type { ByteString } from "../../lib/base/byte-string.ts";
import type { Slices } from "../../lib/base/slices.ts";
import type { KeyRange } from "../mvcc/key-range.ts";
import type { KeyVersion } from "../mvcc/key-version.ts";
import { payloadBytes } from "../mvcc/record-codec.ts";
import type { TreeIndex } from "../mvcc/tree-index.ts";
import type { KeyObserver } from "../mvcc/write-txn.ts";
import type { AccountTable } from "./account-table.ts";

/** The number of keys that a count visits per time slice. */
const SLICE_KEYS = 1000;

/**
 * Keeps the keys and bytes of a table's accounts equal to the key index. It reads no values. Register it as an observer
 * of the store, and then run `count` once. Writes may continue between the slices of that count.
 */
export class UsageCounter implements KeyObserver {
  readonly #accounts: AccountTable;
  /** The keys that the count has yet to visit. The count will see their newest versions. */
  #uncounted: KeyRange | undefined = { from: "", to: undefined, isSingle: false };

  constructor(accounts: AccountTable) {
    this.#accounts = accounts;
  }

  *count(index: TreeIndex): Slices<void> {
    while (this.#uncounted) {
      this.#uncounted = index.scan(this.#uncounted, SLICE_KEYS, (history) => {
        if (history.isAlive) this.#add(history.key, 1, payloadBytes(history.newest()));
      });
      if (this.#uncounted) yield;
    }
  }

  onKeyWritten(key: ByteString, previous: KeyVersion | undefined, next: KeyVersion): void {
    if (this.#uncounted && key >= this.#uncounted.from) return;
    const keys = Number(!next.isTombstone) - Number(previous?.isTombstone === false);
    const bytes = payloadBytes(next) - (previous ? payloadBytes(previous) : 0);
    if (keys !== 0 || bytes !== 0) this.#add(key, keys, bytes);
  }

  #add(key: ByteString, keys: number, bytes: number): void {
    for (const account of this.#accounts.forKey(key)) {
      account.keys += keys;
      account.bytes += bytes;
    }
  }
}
