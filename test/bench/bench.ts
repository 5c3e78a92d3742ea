import { mkdirSync } from "node:fs";
import { Command } from "commander";
import { Verdicts } from "../support/harness/verdicts.ts";
import { controlPlane } from "./control-plane/control-plane.ts";
import { controlPlaneCommand } from "./control-plane/options.ts";
import { cores } from "./cores/cores.ts";
import { coresCommand } from "./cores/options.ts";
import { crowd } from "./crowd/crowd.ts";
import { crowdCommand } from "./crowd/options.ts";
import { faults } from "./faults/faults.ts";
import { faultsCommand } from "./faults/options.ts";
import { features } from "./features/features.ts";
import { featuresCommand } from "./features/options.ts";
import { large } from "./large/large.ts";
import { largeCommand } from "./large/options.ts";
import { productionCommand } from "./production/options.ts";
import { production } from "./production/production.ts";
import { replicatedCommand } from "./replicated/options.ts";
import { replicated } from "./replicated/replicated.ts";
import { buildEarlierCommits } from "./shared/extra-contenders.ts";
import type { ComparisonValues } from "./shared/options.ts";
import { NO_FOLDER } from "./shared/result-files.ts";
import { steadyCommand } from "./steady/options.ts";
import { steady } from "./steady/steady.ts";
import { tenantsCommand } from "./tenants/options.ts";
import { tenants } from "./tenants/tenants.ts";

const DEFAULT_COMMAND = productionCommand();

/** Each benchmark's subcommand, and the function that runs it. Every subcommand has the option --out. */
const BENCHMARKS = [
  [DEFAULT_COMMAND, production],
  [steadyCommand(), steady],
  [controlPlaneCommand(), controlPlane],
  [largeCommand(), large],
  [tenantsCommand(), tenants],
  [replicatedCommand(), replicated],
  [faultsCommand(), faults],
  [crowdCommand(), crowd],
  [coresCommand(), cores],
  [featuresCommand(), features],
] as const;

const MISSED_TARGETS = `
A figure that misses its target is marked "slow". It fails the run only with KVORUM_JUDGE_TIME=1.`;

const program = new Command("npm run bench --")
  .configureHelp({ helpWidth: 130 })
  .addHelpText("after", () => `\n${DEFAULT_COMMAND.helpInformation().trimEnd()}`)
  .addHelpText("afterAll", MISSED_TARGETS);
for (const [command, run] of BENCHMARKS) {
  program.addCommand(command.copyInheritedSettings(program), { isDefault: command === DEFAULT_COMMAND });
  command.action(async ({ out, also = [] }: Pick<ComparisonValues, "out" | "also">) => {
    // If the folder cannot be created, fail before anything is measured.
    if (out !== NO_FOLDER) mkdirSync(out, { recursive: true });
    const verdicts = new Verdicts();
    await verdicts.conclude(async () => {
      await buildEarlierCommits(also);
      await run(command, verdicts);
    });
  });
}
await program.parseAsync();
