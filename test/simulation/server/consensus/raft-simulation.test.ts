import { describe, expect, test } from "vitest";
import { ignoreAnnouncements } from "./ignore-announcements.ts";
import { SimulatedCluster } from "./simulated-cluster.ts";
import type { SimulationStats } from "./simulated-cluster.ts";
import { searchSize } from "#/test/support/harness/test-seed.ts";

const SEEDS_PER_TEST = searchSize(50);
const TESTS = 6;
const STEPS = 20_000;

function runSeed(seed: number): SimulationStats {
  try {
    return new SimulatedCluster(seed).run(STEPS);
  } catch (error) {
    throw new Error(`seed ${seed}: ${String(error)}`, { cause: error });
  }
}

describe("a simulated cluster with crashes, partitions and membership changes", () => {
  const totals = new Map<string, number>();
  const firstSeeds = Array.from({ length: TESTS }, (_, i) => i * SEEDS_PER_TEST + 1);

  test.each(firstSeeds)(
    "the cluster upholds Raft's guarantees and recovers, for the seeds starting at %i",
    (firstSeed) => {
      for (let seed = firstSeed; seed < firstSeed + SEEDS_PER_TEST; seed++) {
        for (const [name, count] of Object.entries(runSeed(seed))) totals.set(name, (totals.get(name) ?? 0) + count);
      }
    },
  );

  test("each kind of event occurs more than once per run on average", () => {
    expect(totals.size).toBeGreaterThan(0);
    for (const [name, count] of totals) expect(count, name).toBeGreaterThan(TESTS * SEEDS_PER_TEST);
  });
});

test("a read index that ignores an announcement is detected", () => {
  ignoreAnnouncements();
  expect(() => {
    for (let seed = 1; seed <= 300; seed++) new SimulatedCluster(seed).run(STEPS);
  }).toThrow("linearizable reads");
});
