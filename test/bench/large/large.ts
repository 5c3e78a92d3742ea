import type { Command } from "commander";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { compare } from "../shared/comparison.ts";
import { diskShortage } from "../shared/disk.ts";
import { largeLayout } from "./layout.ts";
import { readOptions } from "./options.ts";
import { diskBytes, runStore } from "./run-store.ts";

/** Runs `npm run bench -- large`. */
export async function large(command: Command, verdicts: Verdicts): Promise<void> {
  const options = readOptions(command);
  const { store, pods, memoryLimitMib, seconds, rate, largeRate, compactEverySeconds } = options;
  const shortage = diskShortage(diskBytes(options));
  if (shortage !== undefined) throw new Error(`the run ${shortage}. Lower --gb, or use another TMPDIR`);
  await compare(verdicts, {
    ...options,
    title: "A large store that is in use",
    workload: [
      [
        "Store",
        `${store.keys.toLocaleString("en-US")} values of 10 KiB that compress to 1/${String(options.compression)}, and ${pods.toLocaleString("en-US")} pods`,
      ],
      ["Memory limit", `${String(memoryLimitMib)} MiB from the restart on, with an empty page cache`],
      [
        "Load",
        `${String(seconds)} s with ${String(rate)} steady updates and ${String(largeRate)} updates of large values ` +
          `per second, compacted every ${String(compactEverySeconds)} s`,
      ],
    ],
    layout: largeLayout(options),
    rounds: 1,
    runs: [{ name: "one member", run: (server, driverProgram) => runStore({ ...options, server, driverProgram }) }],
  });
}
