import { join } from "node:path";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import type { Damage } from "../../lib/ports/damage-error.ts";
import { parseSegmentNames, type SegmentName } from "../../storage/wal/segment-name.ts";

/**
 * Notices when a segment of a running member's WAL disappears. The log itself deletes only its oldest segments, and
 * never the one that it writes.
 */
export class WalWatch {
  readonly #folder: string;
  #newest: SegmentName | undefined;

  constructor(folder: string) {
    this.#folder = folder;
  }

  async findLostFiles(): Promise<readonly Damage[]> {
    // A listing that overlaps the creation or the release of segments may look like a loss, so a second one decides.
    return (await this.#check()).length === 0 ? [] : this.#check();
  }

  /** Reports only the loss of the segment that is being written. */
  async findLostTail(): Promise<Damage | undefined> {
    return (await this.findLostFiles()).find(({ file }) => file !== this.#folder);
  }

  async #check(): Promise<readonly Damage[]> {
    const segments = parseSegmentNames(await nodeDisk.list(this.#folder));
    const newest = segments.at(-1);
    if (this.#newest && (newest?.sequence ?? -1) < this.#newest.sequence)
      return [{ file: join(this.#folder, this.#newest.file), reason: "the WAL's newest segment is missing" }];
    this.#newest = newest;
    const first = segments[0]?.sequence ?? 0;
    const gap = segments.findIndex(({ sequence }, index) => sequence !== first + index);
    return gap < 0 ? [] : [{ file: this.#folder, reason: `the WAL's segment ${String(first + gap)} is missing` }];
  }
}
