// The worker thread of `read-thread`: reads one batch of ranges per message, and posts their bytes back.
import { readSync } from "node:fs";
import { parentPort } from "node:worker_threads";
import { must } from "../../lib/base/assert.ts";
import type { ReadJob, ReadResult, ReadyMessage } from "./read-thread.ts";

/**
 * Node cannot ask whether a range is in the page cache, so the worker times each read. A read counts as slow if it takes
 * longer than a fast disk's latency, plus the time to copy its bytes.
 */
const SLOW_READ_MS = 0.06;
const COPIED_BYTES_PER_MS = 500_000;
/**
 * The worker gives up on a batch if more than this fraction of its reads were slow. It ignores the first slow read,
 * because the thread may only have been descheduled.
 */
const MAX_SLOW_SHARE = 1 / 8;

/**
 * On a busy machine, cached reads are slow too. The worker therefore continues while the kernel counts no disk reads for
 * this process. Some file systems count none, so it does that only for this long.
 */
const MAX_UNCOUNTED_MS = 5;

const port = must(parentPort ?? undefined, "this file is run as a worker");

port.on("message", (job: ReadJob) => {
  const result = readRanges(job);
  port.postMessage(result, [result[1]]);
});
port.postMessage("ready" satisfies ReadyMessage, []);

function readRanges(job: ReadJob): ReadResult {
  const ranges = job.length / 3;
  let totalBytes = 0;
  for (let index = 0; index < ranges; index++) totalBytes += job[3 * index + 2] as number;
  const target = Buffer.allocUnsafeSlow(totalBytes);
  const deadlineMs = performance.now() + MAX_UNCOUNTED_MS;
  let diskReads: number | undefined;
  const mayWaitForDisk = (): boolean => {
    const { fsRead } = process.resourceUsage();
    return fsRead > (diskReads ??= fsRead) || performance.now() > deadlineMs;
  };
  let count = 0;
  for (let offset = 0, slowReads = 0; count < ranges; count++) {
    if (slowReads > 1 + count * MAX_SLOW_SHARE && mayWaitForDisk()) break;
    const length = job[3 * count + 2] as number;
    const startMs = performance.now();
    if (!tryRead(job[3 * count] as number, job[3 * count + 1] as number, target, offset, length)) break;
    if (performance.now() - startMs > SLOW_READ_MS + length / COPIED_BYTES_PER_MS) slowReads++;
    offset += length;
  }
  return [count, target.buffer];
}

/** Returns false after a short or failed read. The caller repeats such a read, and reports its error. */
function tryRead(descriptor: number, position: number, target: Uint8Array, offset: number, length: number): boolean {
  try {
    return readSync(descriptor, target, offset, length, position) === length;
  } catch {
    return false;
  }
}
