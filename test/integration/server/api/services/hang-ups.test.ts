import { expect, test } from "vitest";
import { sampleLines } from "#/operator/types/metrics-text.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { openFiles } from "#/test/support/processes/open-files.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startKvorum } from "#/test/support/members/start-members.ts";
import { sendAndDisconnect, exchanges } from "./truncated-exchanges.ts";

/**
 * The number of random offsets at which each request is truncated. With `KVORUM_HANG_UPS=all`, each request is
 * truncated after every byte instead.
 */
const SAMPLED_OFFSETS = 6;
const SEED = 1;
const CONCURRENCY = 32;
/** The metrics that would reveal a leak caused by a client, with their expected values when no client is connected. */
const IDLE_METRICS = {
  etcd_debugging_mvcc_watch_stream_total: 0,
  etcd_debugging_mvcc_watcher_total: 0,
  etcd_server_proposals_pending: 0,
  kvorum_bugs_total: 0,
} as const;
/** Open files that are unrelated to clients: the event loops of the password hashing threads, and the store's files. */
const INTERNAL_FILE = /^anon_inode:|^pipe:|\.(?:ldb|log)$/;

async function metrics(endpoint: string): Promise<ReadonlyMap<string, number>> {
  const text = await (await fetch(`${endpoint}/metrics`)).text();
  return new Map(sampleLines(text).map(({ series, value }) => [series, value]));
}

test("a client can disconnect after any byte without crashing the member or leaking resources", async () => {
  const { clientUrl, peerUrl, pid } = await startKvorum(tempFolder());
  const ports = { client: Number(new URL(clientUrl).port), peer: Number(new URL(peerUrl).port) };
  const random = seededRandom(SEED);
  const countOpenFiles = (): number => openFiles(pid).filter((file) => !INTERNAL_FILE.test(file)).length;
  const filesBefore = countOpenFiles();
  const truncations = exchanges().flatMap(({ port, bytes }) => {
    const allOffsets = Array.from({ length: bytes.length }, (_, index) => index + 1);
    const sampled = [...Array.from({ length: SAMPLED_OFFSETS }, () => random.below(bytes.length) + 1), bytes.length];
    const offsets = process.env["KVORUM_HANG_UPS"] === "all" ? allOffsets : sampled;
    return offsets.map((offset) => ({
      port: ports[port],
      bytes: bytes.subarray(0, offset),
      shouldReset: random.below(2) === 0,
    }));
  });
  for (let from = 0; from < truncations.length; from += CONCURRENCY) {
    const batch = truncations.slice(from, from + CONCURRENCY);
    await Promise.all(batch.map(({ port, bytes, shouldReset }) => sendAndDisconnect(port, bytes, shouldReset)));
  }
  console.log(`${String(truncations.length)} connections cut`);
  await expect
    .poll(async () => {
      const current = await metrics(clientUrl);
      return Object.fromEntries(Object.keys(IDLE_METRICS).map((name) => [name, current.get(name)]));
    })
    .toEqual(IDLE_METRICS);
  // The test's own metrics requests keep a connection or two open.
  await expect.poll(countOpenFiles).toBeLessThan(filesBefore + 5);
});
