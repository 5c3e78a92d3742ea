import type { NodeId } from "./ids.ts";

const LOW_48_BITS = (1n << 48n) - 1n;

/**
 * Generates IDs that are unique in the cluster without coordination (etcd's pkg/idutil). Starting at the most
 * significant bit, an ID holds the low 16 bits of the member ID, 40 bits of the start time in milliseconds, and an
 * 8-bit counter. The counter may overflow into the time bits.
 */
export class IdGenerator {
  readonly #prefix: bigint;
  #suffix: bigint;

  constructor(memberId: NodeId, startUnixMs: number) {
    this.#prefix = (memberId & 0xffffn) << 48n;
    this.#suffix = (BigInt(startUnixMs) & ((1n << 40n) - 1n)) << 8n;
  }

  next(): bigint {
    this.#suffix = (this.#suffix + 1n) & LOW_48_BITS;
    return this.#prefix | this.#suffix;
  }
}
