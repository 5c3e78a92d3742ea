import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Option } from "commander";
import { keepOption, parseNumber, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { endlessWrites } from "./endless-writes.ts";
import { expiry } from "./expiry.ts";
import { largeCounters } from "./large-counters.ts";
import { longUptime } from "./long-uptime.ts";
import { operatorChurn } from "./operator-churn.ts";
import { preloadOption } from "./process-sample.ts";
import { reconnections } from "./reconnections.ts";
import { repeatedEvents } from "./repeated-events.ts";
import type { SoakPart } from "./soak-part.ts";

const PARTS: readonly SoakPart[] = [
  repeatedEvents("events", 0),
  repeatedEvents("events-threads", 2),
  endlessWrites("overwrites", "same"),
  endlessWrites("new-keys", "new"),
  largeCounters,
  longUptime,
  operatorChurn,
  reconnections,
  expiry,
];

const options = suiteCommand(
  "soak",
  `Makes time pass by repeating events and by shifting clocks, and checks that memory, descriptors, files and CPU time do not grow
with age. Each part does a minimum of work, so a short run or a slow machine can exceed the duration.`,
)
  .option("--minutes <n>", "the duration, which the selected parts share (default: about 20 for all)", parseNumber)
  .addOption(new Option("--only <parts...>", "run only these parts").choices(PARTS.map(({ name }) => name)))
  .addOption(new Option("--plant <fault>", "plant a fault that must fail the run").choices(["leak", "file"] as const))
  .addOption(keepOption())
  .parse()
  .opts();

const parts = PARTS.filter(({ name }) => options.only?.includes(name) ?? true);
const defaultMinutes = parts.reduce((sum, { minutes }) => sum + minutes, 0);
const scale = (options.minutes ?? defaultMinutes) / defaultMinutes;
const plantOptions = options.plant ? [preloadOption("planted-growth.mjs", { fault: options.plant })] : [];
const verdicts = new Verdicts();

await verdicts.conclude(async () => {
  for (const part of parts) {
    const minutes = part.minutes * scale;
    console.log(`\n${part.name}, for ${minutes.toFixed(1)} minutes`);
    const folder = mkdtempSync(join(tmpdir(), "kvorum-soak-"));
    await verdicts.part(part.name, (partVerdicts) =>
      part.run({ verdicts: partVerdicts, folder, durationMs: minutes * 60_000, keep: options.keep, plantOptions }),
    );
    if (options.keep) console.log(`files are kept in ${folder}`);
    else rmSync(folder, { recursive: true, force: true });
  }
});
