import type { SurvivingRow } from "../../../storage/backend/damaged-rows.ts";
import { decodeRevision } from "../../../storage/backend/revision.ts";
import { must } from "../../../lib/base/assert.ts";
import { byteString, type ByteString } from "../../../lib/base/byte-string.ts";
import { correctFlippedBit } from "../../../lib/base/flipped-bit.ts";
import type { Revision } from "../../../lib/base/ids.ts";
import { LargeMap } from "../../../lib/base/large-map.ts";
import { decodeRecordHeader } from "../../../state/mvcc/record-codec.ts";
import type { HistoryIndex } from "../../../state/mvcc/key-history.ts";

/** A record that cannot be read. */
export interface LostRecord {
  readonly main: Revision;
  readonly sub: number;
  /** Undefined as long as nothing shows which key the record belongs to. */
  key: ByteString | undefined;
}

/**
 * Reads the keys of damaged records from what is left of them. Pass the records in the order of their revisions, while
 * the index holds the readable records before them.
 *
 * The key's bytes may be the damaged ones. An older value of the true key would then pass for its current one. A key is
 * therefore accepted only if the record continues that key's history, or if no older value can exist.
 */
export class LostRecordReader {
  readonly #index: HistoryIndex;
  readonly #compactedRevision: Revision;
  /** The create revision in each key's last lost record. */
  readonly #createRevisions = new LargeMap<Revision>();

  constructor(index: HistoryIndex, compactedRevision: Revision) {
    this.#index = index;
    this.#compactedRevision = compactedRevision;
  }

  read({ key: storeKey, value, expectedCrc }: SurvivingRow): LostRecord {
    const { main, sub } = must(decodeRevision(storeKey, 1));
    const bytes = new Uint8Array(value);
    // The correction only helps to find the key. The value is dropped, because wider damage can look like one bit.
    if (expectedCrc !== undefined) correctFlippedBit(bytes, expectedCrc);
    const header = decodeRecordHeader(bytes);
    if (!header || Number(header.modRevision) !== main) return { main, sub, key: undefined };
    const [key, createRevision] = [byteString(header.key), Number(header.createRevision)];
    const known = [this.#createRevisions.get(key), this.#index.get(key)?.at(main)?.createRevision];
    const isFirst = createRevision === main || main <= this.#compactedRevision;
    if (!isFirst && !known.includes(createRevision)) return { main, sub, key: undefined };
    this.#createRevisions.set(key, createRevision);
    return { main, sub, key };
  }
}
