import { join } from "node:path";
import { must } from "../../lib/base/assert.ts";
import type { Index } from "../../lib/base/ids.ts";
import type { Disk, DiskFile } from "../../lib/ports/disk.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import { parseSegmentNames, segmentsFrom, type SegmentName } from "./segment-name.ts";
import { WalError } from "./wal-error.ts";

/** The end of a retained segment's name. A start, etcd's tools and older releases therefore do not read it. */
const RETAINED_SUFFIX = ".retained";

/** How much of a log follows an entry, counted in segments. */
export interface SegmentCount {
  /** It includes the estimated share of the first segment, but not the newest segment. */
  readonly sealed: number;
  readonly retained: number;
}

/**
 * The files of a log. The live segments are those that a start needs. Retained segments directly precede them, and are
 * kept only for other members. Losing one costs such a member a snapshot, so their renames are not synced.
 */
export class SegmentFiles {
  readonly #disk: Disk;
  readonly #folder: string;
  #retained: readonly SegmentName[];
  #live: readonly SegmentName[];
  /** Renames, removals and opens run one at a time. The promise never rejects. */
  #lastTask: Promise<unknown> = Promise.resolve();

  private constructor(disk: Disk, folder: string, retained: readonly SegmentName[], live: readonly SegmentName[]) {
    this.#disk = disk;
    this.#folder = folder;
    this.#retained = retained;
    this.#live = live;
  }

  /** Adopts the retained segments that directly precede the live ones, and deletes the others. */
  static async load(disk: Disk, folder: string, live: readonly SegmentName[]): Promise<SegmentFiles> {
    const names = (await disk.list(folder)).filter((name) => name.endsWith(RETAINED_SUFFIX));
    const retained: SegmentName[] = [];
    for (const segment of parseSegmentNames(names.map((name) => name.slice(0, -RETAINED_SUFFIX.length))).toReversed()) {
      if (segment.sequence + 1 === must(retained[0] ?? live[0]).sequence) retained.unshift(asRetained(segment));
      else await disk.remove(join(folder, asRetained(segment).file));
    }
    return new SegmentFiles(disk, folder, retained, live);
  }

  get newest(): SegmentName {
    return must(this.#live.at(-1));
  }

  get retainedCount(): number {
    return this.#retained.length;
  }

  add(segment: SegmentName): void {
    this.#live = [...this.#live, segment];
  }

  /** Returns the segment from which an entry must be read, or undefined if it has been deleted. */
  find(index: Index): SegmentName | undefined {
    return this.#from(index)?.[0];
  }

  /** Returns undefined if the entry's segment has been deleted. */
  countFrom(index: Index): SegmentCount | undefined {
    const needed = this.#from(index);
    if (!needed) return undefined;
    const [first, second] = needed;
    const skipped = first && second ? (index - first.firstIndex) / (second.firstIndex - first.firstIndex) : 0;
    return { sealed: needed.length - 1 - skipped, retained: Math.max(0, needed.length - this.#live.length) };
  }

  open(sequence: number): Promise<DiskFile> {
    return this.#enqueue(async () => {
      const segment = [...this.#retained, ...this.#live].find((candidate) => candidate.sequence === sequence);
      if (!segment) throw new WalError(`segment ${String(sequence)} has been released`, this.#folder);
      return this.#disk.open(join(this.#folder, segment.file), "read");
    });
  }

  /** Releases the live segments that a replay from `index` does not need. It retains those that `keptFrom` needs. */
  release(index: Index, keptFrom: Index): Promise<void> {
    return this.#enqueue(async () => {
      const neededSequence = segmentsFrom(this.#live, index)?.[0]?.sequence ?? 0;
      const keptSequence = this.find(keptFrom)?.sequence ?? 0;
      await this.#dropBefore(keptSequence);
      for (const segment of this.#live.filter(({ sequence }) => sequence < neededSequence)) {
        if (segment.sequence >= keptSequence && (await this.#retain(segment))) continue;
        await this.#dropBefore(Infinity);
        this.#live = this.#live.slice(1);
        await this.#disk.remove(join(this.#folder, segment.file));
      }
    });
  }

  /** Deletes the retained segments that a read from `index` does not need. */
  dropRetained(index: Index): Promise<void> {
    return this.#enqueue(() => this.#dropBefore(this.find(index)?.sequence ?? 0));
  }

  /** Resolves when no rename or removal is in progress. */
  async settle(): Promise<void> {
    await this.#lastTask;
  }

  #from(index: Index): readonly SegmentName[] | undefined {
    return segmentsFrom([...this.#retained, ...this.#live], index);
  }

  /** Returns false if the disk has no space for the new name. */
  async #retain(segment: SegmentName): Promise<boolean> {
    try {
      await this.#disk.rename(join(this.#folder, segment.file), join(this.#folder, asRetained(segment).file));
    } catch (error) {
      if (error instanceof DiskError && error.isFull) return false;
      throw error;
    }
    this.#live = this.#live.slice(1);
    this.#retained = [...this.#retained, asRetained(segment)];
    return true;
  }

  async #dropBefore(sequence: number): Promise<void> {
    const dropped = this.#retained.filter((segment) => segment.sequence < sequence);
    this.#retained = this.#retained.slice(dropped.length);
    for (const { file } of dropped) await this.#disk.remove(join(this.#folder, file));
  }

  #enqueue<T>(task: () => Promise<T>): Promise<T> {
    const result = this.#lastTask.then(task);
    this.#lastTask = result.catch(() => undefined);
    return result;
  }
}

function asRetained(segment: SegmentName): SegmentName {
  return { ...segment, file: segment.file + RETAINED_SUFFIX };
}
