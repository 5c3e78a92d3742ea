import { readFileSync } from "node:fs";
import type { Command } from "commander";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { compare } from "../shared/comparison.ts";
import { formatNumber } from "../shared/table.ts";
import { fileLimitProblem } from "./file-limit.ts";
import { CROWD_LAYOUT } from "./layout.ts";
import { readOptions } from "./options.ts";
import { KEY_UPDATE_SECONDS, LEASE_TTL_SECONDS, SHARED_RATE } from "./sizes.ts";
import { startTestbed } from "./testbed.ts";

/** Runs `npm run bench -- crowd`. */
export async function crowd(command: Command, verdicts: Verdicts): Promise<void> {
  const options = readOptions(command);
  const { cases, sizes } = options;
  const connections = Math.max(...cases.map((each) => each.connections(sizes)));
  const problem = fileLimitProblem(readFileSync("/proc/self/limits", "utf8"), connections);
  if (problem !== undefined) throw new Error(problem);
  await compare(verdicts, {
    ...options,
    title: "Thousands of clients",
    workload: [
      ["Cluster", "Three members, mutual TLS with ECDSA certificates"],
      [
        "Agents",
        `${formatNumber(sizes.agents)}, each with a connection, a lease of ${String(LEASE_TTL_SECONDS)} s, a key that it ` +
          `watches and writes every ${String(KEY_UPDATE_SECONDS)} s, and a watch of a shared prefix with ` +
          `${String(SHARED_RATE)} change per second`,
      ],
      ["Operation", "A renewal, a put or an event in the steady phase. Elsewhere a renewal, a watch or a connection"],
      [
        "Method",
        "Losses and failures are totals of all rounds. Other figures are medians, with the range of the rounds' ratios",
      ],
    ],
    layout: CROWD_LAYOUT,
    runs: cases.map(({ name, run }) => ({
      name,
      async *run(server, driverProgram) {
        await using cleanUp = new AsyncDisposableStack();
        yield* run(await startTestbed(server, driverProgram, cleanUp), sizes);
      },
    })),
  });
}
