import type { Command } from "commander";
import type { Verdicts } from "../../support/harness/verdicts.ts";
import { compare } from "../shared/comparison.ts";
import { requireFreeDisk } from "../shared/disk.ts";
import { limitSuffix } from "../shared/result-files.ts";
import { COLD_LAYOUT } from "./layout.ts";
import { readOptions } from "./options.ts";
import { READ_STEPS } from "./read-steps.ts";
import { runServer } from "./run-server.ts";

/** Runs `npm run bench -- cold`. */
export async function cold(command: Command, verdicts: Verdicts): Promise<void> {
  const options = readOptions(command);
  const { keys, valueBytes, memoryLimitMib, seconds, reads } = options;
  // The timed steps only read, so their length adds nothing to the store.
  requireFreeDisk({ keys, valueBytes, seconds: 0 }, 1);
  const caseSuffix = reads.length < READ_STEPS.length ? reads.map(({ name }) => `-${name}`).join("") : "";
  await compare(verdicts, {
    ...options,
    title: "A store that is larger than the memory",
    workload: [
      ["Store", `${keys.toLocaleString("en-US")} keys with values of ${valueBytes.toLocaleString("en-US")} bytes`],
      ["Memory limit", `${String(memoryLimitMib)} MiB from the restart on, with an empty page cache`],
      ["Method", `${String(seconds)} s per timed step. Figures are medians of the rounds`],
    ],
    layout: COLD_LAYOUT,
    fileName: `cold-${String(keys)}x${String(valueBytes)}${limitSuffix(memoryLimitMib)}${caseSuffix}`,
    runs: [{ name: "one member", run: (server, driverProgram) => runServer(options, server, driverProgram) }],
  });
}
