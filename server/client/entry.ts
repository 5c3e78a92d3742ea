import type { KeyValue } from "../lib/proto/gen/kv_pb.js";
import { decodeText } from "./text-bytes.ts";

/** A key with its value and metadata, as a `KeySpace` returns it. */
export class Entry {
  /**
   * The key, without the prefix of the key space. A byte that is not UTF-8 appears as a character from U+DC80 to U+DCFF,
   * which the client writes as that byte again.
   */
  readonly key: string;
  readonly value: Uint8Array;
  /** The revision at which the key was last modified. `createRevision` is the one at which it was created. */
  readonly modRevision: number;
  readonly createRevision: number;
  /** The number of writes to the key since it was created. A new key has version 1. */
  readonly version: number;
  /** The ID of the lease that the key is attached to, or `0n` if it has none. */
  readonly leaseId: bigint;

  constructor(kv: KeyValue, prefixBytes: number) {
    this.key = decodeText(kv.key.subarray(prefixBytes));
    this.value = kv.value;
    this.modRevision = Number(kv.modRevision);
    this.createRevision = Number(kv.createRevision);
    this.version = Number(kv.version);
    this.leaseId = kv.lease;
  }

  /** The value, decoded in the same way as `key`. */
  get text(): string {
    return decodeText(this.value);
  }

  /** Parses the value as JSON. Throws a SyntaxError if it is not valid JSON. */
  json(): unknown {
    return JSON.parse(this.text.replace(/^\ufeff/, ""));
  }
}
