import { describe, expect, test } from "vitest";
import { ClusterSimulation, type SimulationStats } from "./cluster-simulation.ts";

const SEEDS_PER_TEST = 10;
const TESTS = 5;

async function runSeed(seed: number): Promise<SimulationStats> {
  try {
    return await new ClusterSimulation({ seed }).run();
  } catch (error) {
    throw new Error(`to reproduce: npm run verify -- sim --seed ${String(seed)} --trace`, { cause: error });
  }
}

describe("a simulated cluster with crashes, power cuts, partitions and membership changes", () => {
  const runs: SimulationStats[] = [];
  const firstSeeds = Array.from({ length: TESTS }, (_, i) => i * SEEDS_PER_TEST + 1);

  test.each(firstSeeds)(
    "the cluster passes all consistency checks and recovers, for the seeds starting at %i",
    async (firstSeed) => {
      for (let seed = firstSeed; seed < firstSeed + SEEDS_PER_TEST; seed++) runs.push(await runSeed(seed));
    },
  );

  test("the cluster passes all consistency checks if its members keep no log for a peer that is behind", async () => {
    const circumstances = { members: 3, isMild: false, snapshotCount: 10, snapshotCatchUpEntries: 0, snapshotBytes: 0 };
    for (const seed of [51, 52, 53, 54, 55]) runs.push(await new ClusterSimulation({ seed, circumstances }).run());
  });

  test("the runs exercise enough operations, faults, restarts, early commits, snapshots and joint configurations", () => {
    const sum = (select: (stats: SimulationStats) => number): number =>
      runs.reduce((total, stats) => total + select(stats), 0);
    const seeds = runs.length;
    const totals = {
      operations: sum((run) => run.operations),
      faults: sum((run) => run.faults),
      starts: sum((run) => run.starts),
      snapshots: sum((run) => run.snapshots),
      joint: sum((run) => run.joint),
      earlyCommits: sum((run) => run.details["early commit"] ?? 0),
      movedStreams: sum((run) => (run.details["moved watch"] ?? 0) + (run.details["moved keepalive"] ?? 0)),
      locks: sum((run) => run.details["lock"] ?? 0),
      lateRenewals: sum((run) => run.details["late renewal"] ?? 0),
      checkedCommits: sum((run) => run.details["commit checked"] ?? 0),
      redirects: sum((run) => run.details["answered not-submitted"] ?? 0),
    };
    process.stdout.write(`cluster simulation: ${String(seeds)} seeds, ${JSON.stringify(totals)}\n`);
    expect(totals.operations).toBeGreaterThan(100 * seeds);
    expect(totals.faults).toBeGreaterThan(5 * seeds);
    expect(totals.starts).toBeGreaterThan(5 * seeds);
    expect(totals.snapshots).toBeGreaterThan(seeds);
    expect(totals.redirects).toBeGreaterThan(seeds);
    expect(totals.movedStreams).toBeGreaterThan(seeds);
    expect(totals.locks).toBeGreaterThan(seeds);
    expect(totals.lateRenewals).toBeGreaterThan(seeds);
    expect(totals.checkedCommits).toBeGreaterThan(100 * seeds);
    expect(totals.earlyCommits).toBeGreaterThan(10 * seeds);
    expect(totals.joint).toBeGreaterThan(seeds / 10);
  });

  test("leases expire although the only member that knows of a new voter is down when the faults end", async () => {
    await expect(runSeed(1223)).resolves.toMatchObject({ details: expect.any(Object) });
  });

  test("a run is deterministic for a given seed", async () => {
    expect(await runSeed(7)).toEqual(await runSeed(7));
  });
});
