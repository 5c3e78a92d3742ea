import {
  ClusterSimulation,
  standbyCircumstances,
  type SimulationStats,
} from "../../test/simulation/server/member/cluster-simulation.ts";
import { parseNumber, suiteCommand } from "../../test/support/harness/suite-command.ts";
import { TEST_SEED } from "../../test/support/harness/test-seed.ts";
import { Verdicts } from "../../test/support/harness/verdicts.ts";

/**
 * `npm run verify -- sim`: simulates whole clusters in one process, in virtual time. While clients write, read and
 * watch, members crash at arbitrary disk calls, lose unsynced data, and are partitioned and replaced. Checkers then
 * verify the history.
 */
const values = suiteCommand(
  "sim",
  `Simulates clusters with crashes, power cuts, partitions and changes of membership. A run is deterministic: the same seed
gives the same events. Exits with 1 at the first seed that violates an invariant.`,
)
  .option("--seeds <n>", "how many seeds (default 100)", parseNumber)
  .option("--seed <s>", "the first one (default KVORUM_SEED, or 1); with --seeds 1 only this one", parseNumber)
  .option("--length <ms>", "how long faults are injected, in virtual time", parseNumber, 30_000)
  .option("--standby", "build a standby and switch over, instead of changing single members", false)
  .option("--trace", "print what the members log", false)
  .option("--details", "print a count for each kind of event", false)
  .parse()
  .opts<{ seeds?: number; seed?: number; length: number; standby: boolean; trace: boolean; details: boolean }>();

const PROGRESS_SEEDS = 50;

const verdicts = new Verdicts();
await verdicts.conclude(run);

async function run(): Promise<void> {
  const first = values.seed ?? TEST_SEED;
  const seeds = values.seeds ?? (values.seed === undefined ? 100 : 1);
  const lengthMs = values.length;
  const startMs = performance.now();
  const all: SimulationStats[] = [];
  for (let seed = first; seed < first + seeds; seed++) {
    const trace = values.trace ? (line: string): void => console.log(line) : undefined;
    const circumstances = values.standby ? standbyCircumstances(seed) : {};
    try {
      all.push(await new ClusterSimulation({ seed, lengthMs, circumstances, ...(trace && { trace }) }).run());
    } catch (error) {
      console.error(`seed ${String(seed)}:`, error);
      console.error(
        `to reproduce: npm run verify -- sim --seed ${String(seed)} --length ${String(lengthMs)} --trace${values.standby ? " --standby" : ""}`,
      );
      break;
    }
    if (all.length % PROGRESS_SEEDS === 0 && all.length < seeds)
      console.log(`${String(all.length)} of ${String(seeds)} seeds have no violation`);
  }
  report(all, (performance.now() - startMs) / 1000);
  verdicts.check(
    seeds > 0 && all.length === seeds,
    `${String(all.length)} of ${String(seeds)} seeds have no violation`,
  );
}

function report(all: readonly SimulationStats[], seconds: number): void {
  const sum = (figure: (figures: SimulationStats) => number): number =>
    all.reduce((total, figures) => total + figure(figures), 0);
  verdicts.report(
    `${String(all.length)} seeds in ${seconds.toFixed(1)} s: ${String(sum((stats) => stats.operations))} completed operations, ` +
      `${String(sum((stats) => stats.watched))} watched revisions, ${String(sum((stats) => stats.faults))} faults, ` +
      `${String(sum((stats) => stats.starts))} starts, ${String(sum((stats) => stats.snapshots))} snapshots installed, ` +
      `${String(sum((stats) => stats.configurations))} configurations (${String(sum((stats) => stats.joint))} joint)`,
  );
  if (!values.details) return;
  const names = new Set(all.flatMap(({ details }) => Object.keys(details)));
  for (const name of [...names].toSorted())
    console.log(`  ${name}: ${String(sum(({ details }) => details[name] ?? 0))}`);
}
