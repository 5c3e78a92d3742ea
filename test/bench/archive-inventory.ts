import { spawnSync } from "node:child_process";
import { archiveState } from "#/operator/backup/archive/archive-state.ts";
import { Inventory } from "#/operator/backup/archive/inventory.ts";
import { segmentKey } from "#/operator/backup/archive/segment-name.ts";
import { OPERATOR_NODE_FLAGS } from "#/tools/build/launcher.ts";
import { suiteCommand } from "../support/harness/suite-command.ts";
import { Verdicts } from "../support/harness/verdicts.ts";
import { positiveNumber } from "./shared/numbers.ts";

const DESCRIPTION = `Measures the memory that the archiver needs to list an archive. The archive stores a cluster's changes in objects
called segments, and here it has one segment for every ten seconds.`;

const [days] = suiteCommand("archive-inventory", DESCRIPTION)
  .argument("[days]", "the age of the archive", positiveNumber, 30)
  .parse().processedArgs;
const SEGMENT_COUNT = Math.ceil(days * 8640);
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

const verdicts = new Verdicts();

async function measure() {
  const initialPeakMib = peakMib();
  const inventory = new Inventory(timeline, console.log);
  for (let round = 0; round < LISTINGS; round++) {
    await inventory.listSegments({ store: { list } });
    archiveState(inventory.catalog, 1);
  }
  const { length } = inventory.catalog.segments;
  const addedMib = peakMib() - initialPeakMib;
  verdicts.report(`${length} segments add ${addedMib.toFixed(0)} MiB to the peak RSS`);
  // The benchmark `archive` runs this file as its child.
  if (process.send) await new Promise((resolve) => process.send(addedMib, resolve));
  verdicts.check(length === SEGMENT_COUNT, `the inventory has each of the ${SEGMENT_COUNT} segments once`);
}

if (process.execArgv.length > 0) await verdicts.conclude(measure);
const { status } = spawnSync(process.execPath, [...OPERATOR_NODE_FLAGS, ...process.argv.slice(1)], {
  stdio: "inherit",
});
process.exit(status ?? 1);
