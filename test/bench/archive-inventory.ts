import { execFileSync } from "node:child_process";
import { archiveState } from "../../operator/backup/archive/archive-state.ts";
import { Inventory } from "../../operator/backup/archive/inventory.ts";
import { segmentKey } from "../../operator/backup/archive/segment-name.ts";
import { OPERATOR_NODE_FLAGS } from "../../tools/build/launcher.ts";

/**
 * Measures the memory that the archiver needs to list an archive. The archive stores a cluster's changes in objects
 * called segments, and here it has one segment for every ten seconds.
 * Usage: `npm run suite -- archive-inventory [DAYS]`.
 */
const SEGMENT_COUNT = Number(process.argv[2] ?? 30) * 8640;
const LISTINGS = 5;
const timeline = {
  namespace: "production",
  cluster: "example",
  clusterUid: crypto.randomUUID(),
  clusterId: "c".repeat(16),
};

async function* list() {
  for (let index = 0; index < SEGMENT_COUNT; index++) {
    const span = { first: 1000 * index + 1, last: 1000 * (index + 1), timeMs: 1.8e12 + index * 10_000 };
    // Copy the key, because a key parsed from a real response is a new, flat string.
    yield { key: Buffer.from(segmentKey(timeline, span, "0123abcd")).toString(), size: 50_000 };
  }
}

const peakMib = () => process.resourceUsage().maxRSS / 1024;

async function measure() {
  const initialPeakMib = peakMib();
  const inventory = new Inventory(timeline, console.log);
  for (let round = 0; round < LISTINGS; round++) {
    await inventory.listSegments({ store: { list } });
    archiveState(inventory.catalog, 1);
  }
  console.log(
    `${inventory.catalog.segments.length} segments add ${(peakMib() - initialPeakMib).toFixed(0)} MiB to the peak RSS`,
  );
}

if (process.execArgv.length > 0) await measure();
else execFileSync(process.execPath, [...OPERATOR_NODE_FLAGS, ...process.argv.slice(1)], { stdio: "inherit" });
