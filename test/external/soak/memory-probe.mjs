/**
 * Preloaded into a Node process with `?folder=PATH`. The process listens on PATH/PID.sock. For each connection, it runs a
 * full garbage collection in every thread, and responds with each thread's result of `measure` as JSON.
 */
import { rmSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { isMainThread, postMessageToThread } from "node:worker_threads";

const workers = new Set();
let gc;

if (isMainThread) {
  process.on("worker", (worker) => {
    workers.add(worker);
    worker.once("exit", () => workers.delete(worker));
  });
  const path = join(new URL(import.meta.url).searchParams.get("folder"), `${process.pid}.sock`);
  // An earlier process may have had the same ID.
  rmSync(path, { force: true });
  const server = createServer((socket) => void respond(socket));
  server.listen(path).unref();
} else {
  process.on("workerMessage", (sizes) => sizes.set(measure()));
}

async function respond(socket) {
  socket.on("error", () => socket.destroy());
  const ofWorkers = await Promise.all([...workers].map(measureWorker));
  // The second collection frees the objects that the finalizers of the first one have released.
  collect();
  await setImmediate();
  socket.end(JSON.stringify([measure(), ...ofWorkers.map((sizes) => [...sizes])]));
}

/** Returns zeros for a thread that is still starting, or that exits meanwhile. */
async function measureWorker(worker) {
  const sizes = new Float64Array(new SharedArrayBuffer(3 * Float64Array.BYTES_PER_ELEMENT));
  const { promise, resolve } = Promise.withResolvers();
  worker.once("exit", resolve);
  postMessageToThread(worker.threadId, sizes).then(resolve, resolve);
  await promise;
  worker.off("exit", resolve);
  return sizes;
}

/** Returns the bytes of this thread's live objects, of its buffers, and of its heap's pages. */
function measure() {
  collect();
  const heap = getHeapStatistics();
  // V8 keeps compiling for many minutes, and the program's size bounds that code.
  const codeBytes = getHeapSpaceStatistics()
    .filter(({ space_name }) => /code|trusted/.test(space_name))
    .reduce((sum, { space_used_size }) => sum + space_used_size, 0);
  return [heap.used_heap_size - codeBytes, heap.external_memory, heap.total_physical_size];
}

function collect() {
  // The flag is set late, because V8 rejects cached code that was saved under other flags.
  setFlagsFromString("--expose-gc");
  gc ??= runInNewContext("gc");
  gc();
}
