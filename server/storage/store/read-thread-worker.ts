// The worker thread of `read-thread`: reads one batch of ranges per message, and posts their bytes back.
import { readSync } from "node:fs";
import { parentPort } from "node:worker_threads";
import { must } from "../../lib/base/assert.ts";
import type { ReadJob, ReadResult, ReadyMessage } from "./read-thread.ts";

/**
 * Node cannot ask whether a range is in the page cache, so the worker times its reads in groups. A group counts as slow if
 * each read took longer than a fast disk's latency, plus the time to copy its bytes.
 */
const GROUP_READS = 8;
const SLOW_READ_MS = 0.06;
const COPIED_BYTES_PER_MS = 500_000;

/** The worker gives up after this many slow groups in a row. On a busy machine, a single one may have been descheduled. */
const MAX_SLOW_GROUPS = 2;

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
  let count = 0;
  let [offset, groupOffset, groupMs, slowGroups] = [0, 0, performance.now(), 0];
  while (count < ranges && slowGroups < MAX_SLOW_GROUPS) {
    const length = job[3 * count + 2] as number;
    if (!tryRead(job[3 * count] as number, job[3 * count + 1] as number, target, offset, length)) break;
    offset += length;
    if (++count % GROUP_READS > 0) continue;
    const nowMs = performance.now();
    const isSlow = nowMs - groupMs > GROUP_READS * SLOW_READ_MS + (offset - groupOffset) / COPIED_BYTES_PER_MS;
    [groupOffset, groupMs, slowGroups] = [offset, nowMs, isSlow ? slowGroups + 1 : 0];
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
