import { prefixLength } from "../../../server/lib/base/prefix-length.ts";
import { printable } from "../../../server/cli/io/terminal-text.ts";

/** Prefixes beyond this limit are counted together, so that memory stays bounded for any set of keys. */
const MAX_PREFIXES = 10_000;

/** The usage of one prefix. */
export interface PrefixUsage {
  readonly prefix: string;
  keys: number;
  /** The size of the keys and their current values, without history. */
  bytes: number;
  /** The number of puts and deletions. */
  writes: number;
}

/** Adds up keys, bytes and writes by the first `depth` path segments that follow a base prefix. */
export class PrefixCounter {
  readonly #rows = new Map<string, PrefixUsage>();
  readonly #basePrefixBytes: number;
  readonly #depth: number;

  constructor(basePrefixBytes: number, depth: number) {
    this.#basePrefixBytes = basePrefixBytes;
    this.#depth = depth;
  }

  get rows(): readonly PrefixUsage[] {
    return [...this.#rows.values()];
  }

  addKey(key: Uint8Array, valueBytes: number): void {
    const row = this.#getOrCreateRow(key);
    row.keys++;
    row.bytes += key.length + valueBytes;
  }

  addWrite(key: Uint8Array): void {
    this.#getOrCreateRow(key).writes++;
  }

  #getOrCreateRow(key: Uint8Array): PrefixUsage {
    const keyPrefix =
      printable(key.subarray(0, prefixLength(key, this.#basePrefixBytes, this.#depth))) || "(no prefix)";
    const prefix = this.#rows.has(keyPrefix) || this.#rows.size < MAX_PREFIXES ? keyPrefix : "(other)";
    const row = this.#rows.get(prefix) ?? { prefix, keys: 0, bytes: 0, writes: 0 };
    this.#rows.set(prefix, row);
    return row;
  }
}
