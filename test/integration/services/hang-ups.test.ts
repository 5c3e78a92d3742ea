import { expect, test } from "vitest";
import { sampleLines } from "../../../operator/types/metrics-text.ts";
import { seededRandom } from "../../../server/base/prng.ts";
import { startKvorum } from "../../support/etcd-binaries.ts";
import { openFiles } from "../../support/open-files.ts";
import { tempFolder } from "../../support/temp-folder.ts";
import { cut, exchanges } from "./cut-exchanges.ts";

/** Cuts of each exchange, unless `KVORUM_HANG_UPS=all` asks for one after every byte. */
const SAMPLED = 6;
const SEED = 1;
const AT_A_TIME = 32;
/** What a client could leave behind, by its metric, and what may be there with nobody around. */
const HELD = {
  etcd_debugging_mvcc_watch_stream_total: 0,
  etcd_debugging_mvcc_watcher_total: 0,
  etcd_server_proposals_pending: 0,
  kvorum_bugs_total: 0,
} as const;
/** Open files that are the member's own: the event loops of threads that hash passwords, and what the store holds. */
const OWN_FILE = /^anon_inode:|^pipe:|\.(?:ldb|log)$/;

async function metrics(endpoint: string): Promise<ReadonlyMap<string, number>> {
  const text = await (await fetch(`${endpoint}/metrics`)).text();
  return new Map(sampleLines(text).map(({ series, value }) => [series, value]));
}

test("a client may hang up after any byte: the member lives, and holds nothing of it", async () => {
  const { endpoint, peerUrl, pid } = await startKvorum(tempFolder());
  const ports = { client: Number(new URL(endpoint).port), peer: Number(new URL(peerUrl).port) };
  const random = seededRandom(SEED);
  const files = (): number => openFiles(pid).filter((file) => !OWN_FILE.test(file)).length;
  const filesBefore = files();
  const cuts = exchanges().flatMap(({ port, bytes }) => {
    const all = Array.from({ length: bytes.length }, (_, at) => at + 1);
    const sampled = [...Array.from({ length: SAMPLED }, () => random.below(bytes.length) + 1), bytes.length];
    const places = process.env["KVORUM_HANG_UPS"] === "all" ? all : sampled;
    return places.map((place) => ({
      port: ports[port],
      bytes: bytes.subarray(0, place),
      isRude: random.below(2) === 0,
    }));
  });
  for (let from = 0; from < cuts.length; from += AT_A_TIME) {
    const some = cuts.slice(from, from + AT_A_TIME);
    await Promise.all(some.map(({ port, bytes, isRude }) => cut(port, bytes, isRude)));
  }
  console.log(`${String(cuts.length)} connections cut`);
  await expect
    .poll(async () => {
      const now = await metrics(endpoint);
      return Object.fromEntries(Object.keys(HELD).map((name) => [name, now.get(name)]));
    })
    .toEqual(HELD);
  // Our own questions for the metrics keep a connection or two.
  await expect.poll(files).toBeLessThan(filesBefore + 5);
});
