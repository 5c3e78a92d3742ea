import type { Command } from "commander";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { compare } from "../shared/comparison.ts";
import { diskShortage, FIXED_BYTES, storeBytes } from "../shared/disk.ts";
import { etcdutl } from "../shared/server-tools.ts";
import { REPLICATED_LAYOUT } from "./layout.ts";
import { readOptions } from "./options.ts";
import { runServer } from "./run-server.ts";

/** Three stores, the log of the fill, and a snapshot that the returning follower may need. */
const STORE_COPIES = 5;

/** Runs `npm run bench -- replicated`. */
export async function replicated(command: Command, verdicts: Verdicts): Promise<void> {
  const options = readOptions(command);
  const { store, seconds, absence, contenders } = options;
  const shortage = diskShortage(STORE_COPIES * (storeBytes({ ...store, seconds }) + FIXED_BYTES));
  if (shortage !== undefined) throw new Error(`the run ${shortage}. Lower --gb, or use another TMPDIR`);
  // Build the programs before anything is measured.
  for (const { binary } of contenders) etcdutl(binary);
  await compare(verdicts, {
    ...options,
    title: "A large store on three members",
    workload: [
      ["Store", `${store.keys.toLocaleString("en-US")} values of 10 KiB that compress to a quarter`],
      ["Absence", `${String(absence)} s`],
      ["Updates", `${String(seconds)} s of warm-up, ${String(seconds)} s, and then a compaction`],
    ],
    layout: REPLICATED_LAYOUT,
    runs: [{ name: "three members", run: (server, driverProgram) => runServer(options, server, driverProgram) }],
  });
}
