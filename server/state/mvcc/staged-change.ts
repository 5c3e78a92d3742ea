import { TOMBSTONE_BYTES } from "../../storage/backend/revision.ts";
import { bytesOf, type ByteString } from "../../lib/base/byte-string.ts";
import type { LeaseId, Revision } from "../../lib/base/ids.ts";
import type { KeyChange } from "./events.ts";
import type { KeyIndex } from "./key-index.ts";
import type { KeyRange } from "./key-range.ts";
import type { KeyVersion } from "./key-version.ts";
import { encodeTombstone } from "./record-codec.ts";

/** A change together with the encoded record that the store will hold. */
export interface Change extends KeyChange {
  readonly record: Uint8Array;
  /** The key's handle in the store's index, if staging has looked it up there. */
  readonly handle?: KeyIndex | undefined;
  /** The range whose deletion has caused the change, if there is one. */
  readonly range?: KeyRange | undefined;
}

const NO_VALUE = new Uint8Array();

/**
 * The deletion of one key. It keeps as few fields as possible, because one request may delete a million keys, and
 * garbage collection pauses grow with their memory.
 */
export class Deletion implements Change {
  readonly name: ByteString;
  readonly record: Uint8Array;
  readonly range: KeyRange | undefined;
  readonly #main: Revision;
  readonly #sub: number;

  constructor(name: ByteString, main: Revision, sub: number, range: KeyRange | undefined) {
    this.name = name;
    this.range = range;
    this.record = encodeTombstone(bytesOf(name));
    this.#main = main;
    this.#sub = sub;
  }

  get version(): KeyVersion {
    const rowBytes = TOMBSTONE_BYTES + this.record.length;
    return { main: this.#main, sub: this.#sub, isTombstone: true, createRevision: 0, version: 0, rowBytes };
  }

  get key(): Uint8Array {
    return this.record.subarray(-this.name.length);
  }

  get value(): Uint8Array {
    return NO_VALUE;
  }

  get lease(): LeaseId {
    return 0n;
  }
}
