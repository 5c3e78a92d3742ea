import { compareBytes } from "../../base/bytes.ts";
import { isOpenEnded, KeyNamespace, type KeyInterval } from "../keys/key-namespace.ts";

const NO_BYTES = new Uint8Array();
const OPEN_END = Uint8Array.of(0);

/**
 * Where it stands who owns a key: in its leasing key, which is the prefix with the key behind it, and exists as long as
 * somebody owns the key. The names are those of etcd's leasing package, so that its proxies and ours heed each other.
 */
export class LeasingLayout {
  /** All leasing keys. */
  readonly all: KeyInterval;
  readonly #namespace: KeyNamespace;

  constructor(prefix: Uint8Array) {
    this.#namespace = new KeyNamespace(prefix);
    this.all = this.#namespace.interval({ key: NO_BYTES, rangeEnd: OPEN_END });
  }

  leasingKey(key: Uint8Array): Uint8Array {
    return this.#namespace.interval({ key, rangeEnd: NO_BYTES }).key;
  }

  /** The key that a leasing key is for; undefined: it is none. */
  keyOf(leasingKey: Uint8Array): Uint8Array | undefined {
    return this.#namespace.stripPrefix(leasingKey);
  }

  /** The leasing keys that a change of these keys concerns: theirs, and those in a range, which would go away unheard. */
  affectedLeasingKeys(keys: KeyInterval): readonly KeyInterval[] {
    const overlap = this.#overlapWithLeasingKeys(keys);
    const leasingKeys = this.#namespace.interval(keys);
    return overlap ? [leasingKeys, overlap] : [leasingKeys];
  }

  #overlapWithLeasingKeys(keys: KeyInterval): KeyInterval | undefined {
    if (keys.rangeEnd.length === 0) return undefined;
    const key = compareBytes(keys.key, this.all.key) < 0 ? this.all.key : keys.key;
    const rangeEnd = earlierEnd(keys.rangeEnd, this.all.rangeEnd);
    return isOpenEnded(rangeEnd) || compareBytes(key, rangeEnd) < 0 ? { key, rangeEnd } : undefined;
  }
}

function earlierEnd(a: Uint8Array, b: Uint8Array): Uint8Array {
  if (isOpenEnded(a)) return b;
  return isOpenEnded(b) || compareBytes(a, b) < 0 ? a : b;
}
