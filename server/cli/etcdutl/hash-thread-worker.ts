// The worker thread of `hash-thread`: posts the SHA-256 of the first bytes of one file, and exits.
import { createHash } from "node:crypto";
import { closeSync, openSync, readSync } from "node:fs";
import { parentPort, workerData } from "node:worker_threads";
import type { HashJob } from "./hash-thread.ts";

/** A piece of this size is still in the processor's cache when it is hashed. */
const READ_BYTES = 256 * 1024;

const { path, bytes } = workerData as HashJob;
const descriptor = openSync(path, "r");
const hash = createHash("sha256");
const buffer = new Uint8Array(READ_BYTES);
for (let position = 0, count = 1; count > 0; position += count) {
  count = readSync(descriptor, buffer, 0, Math.min(READ_BYTES, bytes - position), position);
  hash.update(buffer.subarray(0, count));
}
closeSync(descriptor);
parentPort?.postMessage(new Uint8Array(hash.digest()), []);
