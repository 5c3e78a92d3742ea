import type { Command } from "commander";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { compare } from "../shared/comparison.ts";
import { diskShortage, FIXED_BYTES } from "../shared/disk.ts";
import { describeExtent } from "./cases.ts";
import { steadyLayout } from "./layout.ts";
import { readOptions } from "./options.ts";
import { runCase, storeBytes } from "./run-case.ts";

/** Runs `npm run bench -- steady`. */
export async function steady(command: Command, verdicts: Verdicts): Promise<void> {
  const options = readOptions(command);
  const { cases, compactEverySeconds } = options;
  for (const steadyCase of cases) {
    // A member holds each value in its log and in its store.
    const shortage = diskShortage(steadyCase.members * (2 * storeBytes(steadyCase) + FIXED_BYTES));
    if (shortage !== undefined) throw new Error(`the run ${shortage}. Use fewer --pods or another TMPDIR`);
  }
  await compare(verdicts, {
    ...options,
    title: "Steady Kubernetes traffic",
    workload: [
      [
        "Clients",
        `One API server for each member, with mutual TLS. A compaction every ${String(compactEverySeconds)} s`,
      ],
      ...cases.map((each) => [`Case \`${each.name}\``, describeExtent(each)] as const),
      ["Method", "Figures are medians of the rounds. The range of the rounds' ratios is in parentheses"],
    ],
    layout: steadyLayout(cases),
    runs: cases.map((steadyCase) => ({
      name: steadyCase.title,
      run: (server, driverProgram) => runCase(steadyCase, options, server, driverProgram),
    })),
  });
}
