import * as fs from "node:fs";
import { Pins } from "../../lib/base/pins.ts";
import { storeClosedError } from "../../lib/ports/disk-error.ts";
import type { FileRanges, RangeReader } from "../../lib/ports/range-reader.ts";
import { Semaphore } from "../../lib/scheduling/semaphore.ts";
import { isUnlinked } from "../disk/held-path.ts";
import { callFs, readInto } from "../disk/node-disk.ts";
import { collectYoungAfter } from "../../lib/v8/young-collection.ts";
import { ReadThread, type ReadJob } from "./read-thread.ts";

/**
 * The maximum number of reads from value files in libuv's thread pool at a time, for the whole process. The pool has
 * threads for these beside those for LevelDB and the WAL, so that a WAL sync never waits behind a read.
 */
const MAX_POOL_READS = 8;
/** For fewer ranges, a message to the read thread costs more than a trip to the thread pool for each. */
const MIN_THREAD_RANGES = 4;

const poolReads = new Semaphore(MAX_POOL_READS);

/**
 * The `RangeReader` port on the local file system. It never reads on the event loop, where a stalled disk would stop
 * heartbeats.
 *
 * A trip to the thread pool costs several times as much as copying a record from the page cache, so a batch goes to the
 * read thread in one message. That thread reads one range at a time, which is too slow for a disk. It leaves ranges that
 * are not cached to the thread pool, which reads several at a time.
 */
export class NodeRangeReader implements RangeReader {
  readonly #thread: ReadThread | undefined;
  readonly #descriptors = new Map<string, number | Promise<number>>();
  readonly #readPins = new Pins();
  #isClosed = false;

  constructor({ usesThread }: { readonly usesThread: boolean }) {
    this.#thread = usesThread ? new ReadThread() : undefined;
  }

  async read(ranges: FileRanges, pathOf: (file: number) => string): Promise<Uint8Array> {
    if (this.#isClosed) throw storeClosedError("read", pathOf(ranges[0] ?? 0));
    const unpin = this.#readPins.pin();
    try {
      const job = new Float64Array(ranges);
      let bytes = 0;
      for (let at = 0, descriptor = 0; at < ranges.length; at += 3) {
        if (at === 0 || ranges[at] !== ranges[at - 3]) {
          const path = pathOf(ranges[at] as number);
          const known = this.#descriptors.get(path) ?? this.#open(path);
          descriptor = typeof known === "number" ? known : await known;
        }
        job[at] = descriptor;
        bytes += ranges[at + 2] as number;
      }
      const thread = ranges.length >= 3 * MIN_THREAD_RANGES ? this.#thread : undefined;
      const [doneRanges, buffer] = (thread && (await thread.read(job))) ?? [0, Buffer.allocUnsafeSlow(bytes).buffer];
      if (3 * doneRanges < job.length)
        await readInPool(job, doneRanges, buffer, (index) => pathOf(ranges[3 * index] as number));
      collectYoungAfter(bytes);
      return new Uint8Array(buffer);
    } finally {
      unpin();
    }
  }

  /** Opens a file before its first read, so that it stays readable if its folder is removed. */
  async hold(path: string): Promise<void> {
    // A read repeats the attempt, and reports its failure.
    if (!this.#descriptors.has(path)) await this.#open(path).catch(() => undefined);
  }

  /** Checks whether a file that the reader holds has been deleted or replaced. */
  async isLost(path: string): Promise<boolean> {
    const descriptor = this.#descriptors.get(path);
    return typeof descriptor === "number" && isUnlinked(path, descriptor);
  }

  async closeFile(path: string): Promise<void> {
    const descriptor = this.#descriptors.get(path);
    if (typeof descriptor !== "number") return;
    this.#descriptors.delete(path);
    await callFs("close", path, (done) => fs.close(descriptor, done));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#readPins.waitForExistingPins();
    await this.#thread?.stop();
    for (const path of this.#descriptors.keys()) await this.closeFile(path);
  }

  #open(path: string): Promise<number> {
    const opening = callFs<number>("open", path, (done) => fs.open(path, fs.constants.O_RDONLY, done));
    this.#descriptors.set(path, opening);
    opening.then(
      (descriptor) => this.#descriptors.set(path, descriptor),
      () => this.#descriptors.delete(path),
    );
    return opening;
  }
}

/**
 * Reads the ranges from `first` on into their places in the buffer. A batch queues only a few reads at a time, so that a
 * single get does not wait for all reads of a large list.
 */
async function readInPool(
  job: ReadJob,
  first: number,
  buffer: ArrayBuffer,
  pathOf: (index: number) => string,
): Promise<void> {
  const count = job.length / 3;
  let [next, offset] = [first, 0];
  for (let index = 0; index < first; index++) offset += job[3 * index + 2] as number;
  const readNextRanges = async (): Promise<void> => {
    while (next < count) {
      const index = next++;
      const target = new Uint8Array(buffer, offset, job[3 * index + 2]);
      offset += target.length;
      const read = await poolReads.run(() =>
        readInto(pathOf(index), job[3 * index] as number, job[3 * index + 1] as number, target),
      );
      target.fill(0, read.length);
    }
  };
  if (count - first === 1) return readNextRanges();
  // No read may be in progress when this function rejects, because the caller may then close the files.
  const outcomes = await Promise.allSettled(
    Array.from({ length: Math.min(count - first, MAX_POOL_READS) }, readNextRanges),
  );
  for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
}
