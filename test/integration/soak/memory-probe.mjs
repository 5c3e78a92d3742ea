/**
 * Preloaded into a Node process with `?folder=PATH`. The process listens on PATH/PID.sock. For each connection, it runs a
 * full garbage collection in every thread, and responds with the threads' heap statistics as JSON.
 */
import { rmSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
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
  process.on("workerMessage", collect);
}

async function respond(socket) {
  socket.on("error", () => socket.destroy());
  const ofWorkers = await Promise.all([...workers].map(workerStatistics));
  // The second collection frees the objects that the finalizers of the first one have released.
  collect();
  await setImmediate();
  collect();
  socket.end(JSON.stringify([getHeapStatistics(), ...ofWorkers.flat()]));
}

/** Returns nothing for a thread that is still starting, or that exits meanwhile. */
function workerStatistics(worker) {
  const { promise, resolve } = Promise.withResolvers();
  const skip = () => resolve([]);
  worker.once("exit", skip);
  postMessageToThread(worker.threadId, "collect")
    .then(() => worker.getHeapStatistics())
    .then(resolve, skip);
  return promise.finally(() => worker.off("exit", skip));
}

function collect() {
  // The flag is set late, because V8 rejects cached code that was saved under other flags.
  setFlagsFromString("--expose-gc");
  gc ??= runInNewContext("gc");
  gc({ type: "major", execution: "sync", flavor: "last-resort" });
}
