import type { Index } from "../../lib/base/ids.ts";
import type { Entry } from "../../lib/proto/raft-message.ts";
import { CommittedEntries } from "./committed-entries.ts";
import { replaySegment, type RecordVisitor } from "./replay.ts";
import type { SegmentFiles } from "./segment-files.ts";
import { decodeItem } from "./wal-contents.ts";

/** The bytes that are checked and decoded in one event-loop iteration. They may hold two thousand records. */
const WINDOW_BYTES = 256 * 1024;
/** The size that an entry counts as, in addition to its data. */
export const ENTRY_OVERHEAD_BYTES = 64;

/** Reads the committed entries of a log that is being written, in order and with their checksums verified. */
export class WalCursor {
  readonly #files: SegmentFiles;
  readonly #committed: CommittedEntries;
  #position: { readonly sequence: number; readonly offset: number; readonly crc: number };
  #entries: Entry[] = [];
  #bytes = 0;

  /** The cursor begins at the entry `first`. */
  constructor(files: SegmentFiles, first: Index) {
    this.#files = files;
    this.#position = { sequence: files.find(first)?.sequence ?? -1, offset: 0, crc: 0 };
    const entry = (next: Entry): void => {
      this.#entries.push(next);
      this.#bytes += ENTRY_OVERHEAD_BYTES + (next.data?.length ?? 0);
    };
    this.#committed = new CommittedEntries({ entry, gap: failAtGap }, first - 1);
  }

  /**
   * Returns the next entries, until they add up to `bytes` or include `last`. The log must already have a snapshot
   * marker at or after `last`. Rejects if an entry is missing or damaged. Calls must not overlap.
   */
  async read(last: Index, bytes: number): Promise<readonly Entry[]> {
    const hasEnough = (): boolean => this.#bytes >= bytes || this.#committed.deliveredIndex >= last;
    const visit: RecordVisitor = (record, file, offset) => {
      this.#committed.visit(decodeItem(record, file, offset));
      return hasEnough() ? "enough" : undefined;
    };
    while (!hasEnough()) {
      const { sequence, offset, crc } = this.#position;
      const file = await this.#files.open(sequence);
      try {
        const end = await replaySegment(file, { isLast: false, offset, crc, windowBytes: WINDOW_BYTES }, visit);
        this.#position =
          end.isStopped === true ? { ...end, sequence } : { sequence: sequence + 1, offset: 0, crc: end.crc };
      } finally {
        await file.close();
      }
    }
    const entries = this.#entries;
    [this.#entries, this.#bytes] = [[], 0];
    return entries;
  }
}

function failAtGap(from: Index, to: Index): never {
  throw new Error(`the WAL lacks the entries ${String(from)} to ${String(to)}, because a snapshot has replaced them`);
}
