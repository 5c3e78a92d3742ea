import type { ObjectSource } from "./object-store.ts";

const MEBIBYTE = 1024 * 1024;
/** S3's minimum size of every part except the last. */
const MIN_PART_BYTES = 5 * MEBIBYTE;
/** Scaleway's limit. AWS allows 10,000 parts, and Azure more. */
const MAX_PARTS = 1000;
/** The default part size. With `PARTS_IN_FLIGHT` parts at a time, an upload holds 32 MiB in memory. */
const PART_BYTES = 8 * MEBIBYTE;
const PARTS_IN_FLIGHT = 4;
/** A large object needs larger parts. Fewer of them are then sent at a time, down to one, to stay within this size. */
const MAX_BYTES_IN_FLIGHT = 64 * MEBIBYTE;

/** The size of a part, at least 5 MiB, and the number of parts that are in memory at once. */
export interface PartLimits {
  readonly partBytes?: number | undefined;
  readonly partsInFlight?: number | undefined;
}

/** One part of an object. */
export interface Part {
  /** The part number, starting at 1. */
  readonly number: number;
  readonly body: Uint8Array;
  /** A description for messages, such as "sending part 2 of 5". */
  readonly operation: string;
}

/** An object divided into the parts of an upload. */
export class UploadParts {
  readonly count: number;
  readonly #source: ObjectSource;
  readonly #partBytes: number;
  readonly #inFlight: number;

  constructor(source: ObjectSource, { partBytes = PART_BYTES, partsInFlight = PARTS_IN_FLIGHT }: PartLimits) {
    this.#source = source;
    this.#partBytes = partBytesFor(source.size, partBytes);
    this.#inFlight = Math.max(1, Math.min(partsInFlight, Math.floor(MAX_BYTES_IN_FLIGHT / this.#partBytes)));
    this.count = Math.max(1, Math.ceil(source.size / this.#partBytes));
  }

  /**
   * Sends several parts at a time, and returns the results in the parts' order. After a failure, no further parts are
   * started and the error is thrown.
   */
  async send<T>(sendPart: (part: Part) => Promise<T>, log: (line: string) => void): Promise<readonly T[]> {
    const results: T[] = [];
    const progress = { next: 0, hasFailed: false };
    const worker = async (): Promise<void> => {
      const buffer = new Uint8Array(this.#partBytes);
      while (progress.next < this.count && !progress.hasFailed) {
        const index = progress.next++;
        const part = await this.#read(index, buffer);
        results[index] = await sendPart(part);
        log(`${part.operation}: done, ${String(part.body.length)} bytes`);
      }
    };
    const workers = Array.from({ length: Math.min(this.#inFlight, this.count) }, () =>
      worker().catch((error: unknown) => {
        progress.hasFailed = true;
        throw error;
      }),
    );
    // Wait for all workers, so that none is still sending when the caller aborts the upload.
    const outcomes = await Promise.allSettled(workers);
    for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
    return results;
  }

  async #read(index: number, buffer: Uint8Array): Promise<Part> {
    const position = index * this.#partBytes;
    const body = await this.#source.read(position, Math.min(this.#partBytes, this.#source.size - position), buffer);
    return { number: index + 1, body, operation: `sending part ${String(index + 1)} of ${String(this.count)}` };
  }
}

/** Returns the desired part size, or a larger one if a store's limits require it. */
export function partBytesFor(objectBytes: number, desiredBytes: number): number {
  const neededBytes = Math.ceil(objectBytes / MAX_PARTS / MEBIBYTE) * MEBIBYTE;
  return Math.max(desiredBytes, neededBytes, MIN_PART_BYTES);
}
