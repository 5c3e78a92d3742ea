import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { EtcdClient } from "#/test/support/clients/etcd-client.ts";

/** The interval between the probe's calls. */
const INTERVAL_MS = 20;
/** How long the probe continues after `stop`, because the expensive request may still delay later calls. */
const LINGER_MS = 500;
const TIMEOUT_MS = 120_000;

/**
 * An independent client that puts and gets a key through the members in round-robin order, and measures its latency. It
 * runs in its own thread, so that only the servers can delay it.
 */
export class LatencyProbe {
  readonly #worker: Worker;

  constructor(urls: readonly string[]) {
    this.#worker = new Worker(import.meta.filename, { workerData: urls });
  }

  /** Stops the probe and returns the longest latency of all its calls, in milliseconds. */
  stop(): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#worker.once("message", resolve);
      this.#worker.once("error", reject);
      // A worker has no origin.
      // oxlint-disable-next-line unicorn/require-post-message-target-origin
      this.#worker.postMessage("stop");
    });
  }
}

if (!isMainThread && parentPort) {
  const port = parentPort;
  const clients = (workerData as readonly string[]).map((url) => new EtcdClient(url));
  const calls: Promise<void>[] = [];
  let longestMs = 0;
  const call = async (index: number): Promise<void> => {
    const client = clients[index % clients.length] as EtcdClient;
    const startMs = performance.now();
    const key = Buffer.from("neighbour");
    const response =
      index % 2 === 0 ? client.put("neighbour", String(index), TIMEOUT_MS) : client.range({ key }, TIMEOUT_MS);
    // The duration of a failed call counts too.
    await response.catch(() => undefined);
    longestMs = Math.max(longestMs, performance.now() - startMs);
  };
  const timer = setInterval(() => calls.push(call(calls.length)), INTERVAL_MS);
  port.once("message", () => {
    setTimeout(() => {
      clearInterval(timer);
      void Promise.all(calls).then(() => {
        port.postMessage(longestMs);
        for (const client of clients) client.close();
      });
    }, LINGER_MS);
  });
}
