import { readFileSync, writeSync } from "node:fs";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import type { SnapshotRow } from "#/server/storage/snapshot/snapshot-file.ts";
import { ETCD_BUCKETS, metaRows, putRow } from "#/test/support/storage/snapshot-rows.ts";
import { appendTrailer, writeDatabase } from "#/test/support/storage/write-database.ts";

/**
 * Runs in its own process and writes a snapshot with many rows. Prints the memory growth in MiB and the elapsed
 * milliseconds.
 */
const [path = "", count = "0"] = process.argv.slice(2);
const SLICE_ROWS = 1000;
const VALUE_BYTES = 300;

function anonymousMemoryMiB(): number {
  const match = /RssAnon:\s+(\d+) kB/.exec(readFileSync("/proc/self/status", "utf8"));
  return Math.round(Number(match?.[1]) / 1024);
}

let peakMiB = 0;

async function* slices(): AsyncGenerator<readonly SnapshotRow[]> {
  for (let revision = 2; revision < Number(count) + 2; revision += SLICE_ROWS) {
    yield Array.from({ length: SLICE_ROWS }, (_, i) =>
      putRow(revision + i, `key${revision + i}`, new Uint8Array(VALUE_BYTES).fill(i)),
    );
    peakMiB = Math.max(peakMiB, anonymousMemoryMiB());
  }
  yield metaRows();
}

// Generating the rows creates garbage. Generate them once without writing to get a baseline, so that only the writer's
// memory is measured.
for await (const _ of slices());
const baselineMiB = peakMiB;
peakMiB = 0;
const startMs = performance.now();
await writeDatabase(nodeDisk, path, ETCD_BUCKETS, slices);
await appendTrailer(nodeDisk, path);
peakMiB = Math.max(peakMiB, anonymousMemoryMiB());
writeSync(1, `${peakMiB - baselineMiB} ${Math.round(performance.now() - startMs)}`);
