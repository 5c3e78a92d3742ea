import { compareBytes } from "../../../lib/base/bytes.ts";
import { isOpenEnded, KeyNamespace, type KeyInterval } from "../keys/key-namespace.ts";

const NO_BYTES = new Uint8Array();
const OPEN_END = Uint8Array.of(0);

/**
 * Maps keys to their leasing keys. A leasing key is the prefix followed by the key, and exists while a proxy owns that
 * key. The layout is that of etcd's leasing package, so that etcd's proxies and ours respect each other's ownership.
 */
export class LeasingLayout {
  /** The interval that contains all leasing keys. */
  readonly allLeasingKeys: KeyInterval;
  readonly #namespace: KeyNamespace;

  constructor(prefix: Uint8Array) {
    this.#namespace = new KeyNamespace(prefix);
    this.allLeasingKeys = this.#namespace.interval({ key: NO_BYTES, rangeEnd: OPEN_END });
  }

  leasingKey(key: Uint8Array): Uint8Array {
    return this.#namespace.interval({ key, rangeEnd: NO_BYTES }).key;
  }

  /** Returns the key that a leasing key belongs to, or undefined if the argument is not a leasing key. */
  keyOf(leasingKey: Uint8Array): Uint8Array | undefined {
    return this.#namespace.stripPrefix(leasingKey);
  }

  /**
   * Returns the intervals of leasing keys that a write to `keys` affects. The first holds the leasing keys that belong
   * to `keys`. If the written range itself overlaps the leasing keys, a second interval holds that overlap. The write
   * would otherwise delete those leasing keys without requesting that their owners release them.
   */
  affectedLeasingKeys(keys: KeyInterval): readonly KeyInterval[] {
    const overlap = this.#overlapWithLeasingKeys(keys);
    const leasingKeys = this.#namespace.interval(keys);
    return overlap ? [leasingKeys, overlap] : [leasingKeys];
  }

  #overlapWithLeasingKeys(keys: KeyInterval): KeyInterval | undefined {
    if (keys.rangeEnd.length === 0) return undefined;
    const key = compareBytes(keys.key, this.allLeasingKeys.key) < 0 ? this.allLeasingKeys.key : keys.key;
    const rangeEnd = earlierEnd(keys.rangeEnd, this.allLeasingKeys.rangeEnd);
    return isOpenEnded(rangeEnd) || compareBytes(key, rangeEnd) < 0 ? { key, rangeEnd } : undefined;
  }
}

function earlierEnd(a: Uint8Array, b: Uint8Array): Uint8Array {
  if (isOpenEnded(a)) return b;
  return isOpenEnded(b) || compareBytes(a, b) < 0 ? a : b;
}
