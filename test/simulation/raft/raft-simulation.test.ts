import { describe, expect, test } from "vitest";
import { ignoreAnnouncements } from "./ignore-announcements.ts";
import { SimulatedCluster } from "./simulated-cluster.ts";
import type { SimulationStats } from "./simulated-cluster.ts";

const SEEDS_PER_TEST = 50;
const TESTS = 6;
const STEPS = 20_000;

function runSeed(seed: number): SimulationStats {
  try {
    return new SimulatedCluster(seed).run(STEPS);
  } catch (error) {
    throw new Error(`seed ${seed}`, { cause: error });
  }
}

describe("a simulated cluster with crashes, partitions and membership changes", () => {
  const totals = { elections: 0, committed: 0, confChanges: 0, crashes: 0, reads: 0, earlyCommits: 0, snapshots: 0 };
  const firstSeeds = Array.from({ length: TESTS }, (_, i) => i * SEEDS_PER_TEST + 1);

  test.each(firstSeeds)(
    "the cluster upholds Raft's guarantees and recovers, for the seeds starting at %i",
    (firstSeed) => {
      for (let seed = firstSeed; seed < firstSeed + SEEDS_PER_TEST; seed++) {
        const stats = runSeed(seed);
        for (const key of Object.keys(totals) as (keyof typeof totals)[]) totals[key] += stats[key];
      }
    },
  );

  test("the runs exercise enough elections, commits, early commits, configuration changes, crashes, reads and snapshots", () => {
    process.stdout.write(`raft simulation: ${TESTS * SEEDS_PER_TEST} seeds, ${JSON.stringify(totals)}\n`);
    for (const count of Object.values(totals)) expect(count).toBeGreaterThan(TESTS * SEEDS_PER_TEST);
  });
});

test("a read index that ignores an announcement is detected", () => {
  ignoreAnnouncements();
  expect(() => {
    for (let seed = 1; seed <= TESTS * SEEDS_PER_TEST; seed++) new SimulatedCluster(seed).run(STEPS);
  }).toThrow("linearizable reads");
});
