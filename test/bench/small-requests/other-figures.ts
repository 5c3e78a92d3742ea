import type { ServerBinary } from "../../support/members/server-binary.ts";
import { median } from "../shared/summary.ts";
import { syncsPerPut } from "./fsyncs-per-put.ts";
import { measureIdleCluster, measureStartupTimes } from "./idle-cluster.ts";
import { rssAfterPuts, measureRestartTimes, writesUnderKills } from "./restarts.ts";

const MIB = 1024 * 1024;

/** A measurement other than throughput, with the limit for Kvorum's value as a function of etcd's. */
export interface Figure {
  readonly name: string;
  readonly digits: number;
  readonly bound: "at most" | "at least";
  readonly limit: (etcdValue: number) => number;
}

/** An experiment that returns one number for each of its figures. */
export interface Experiment {
  readonly figures: readonly Figure[];
  readonly run: (server: ServerBinary) => Promise<readonly number[]>;
}

function atMost(name: string, limit: Figure["limit"], digits = 0): Figure {
  return { name, limit, digits, bound: "at most" };
}

/** Returns the experiments for disk syncs, idle usage, memory, startup time and writes while members are killed. */
export function otherExperiments(isShort: boolean): readonly Experiment[] {
  const times = isShort ? 2 : 5;
  const commonExperiments: readonly Experiment[] = [
    ...(isShort ? [1] : [1, 3]).map((size): Experiment => ({
      figures: [atMost(`the leader's syncs per put, 100 clients, ${String(size)} members`, () => 0.1, 4)],
      run: async (server) => [(await syncsPerPut(server, size, isShort ? 10_000 : 30_000)).perPut],
    })),
    {
      figures: [
        atMost("idle CPU, mean of three members, % of a core", (etcd) => 1.5 * etcd, 2),
        atMost("idle RSS, largest of three members, MiB", () => 100),
      ],
      run: async (server) => {
        const { cpuPercent, rss } = await measureIdleCluster(server, isShort ? 5000 : 30_000);
        return [cpuPercent.reduce((a, b) => a + b) / cpuPercent.length, rss.reduce((a, b) => Math.max(a, b)) / MIB];
      },
    },
    {
      figures: [atMost("start of three members, ms", (etcd) => etcd + 200)],
      run: async (server) => [median(await measureStartupTimes(server, times))],
    },
  ];
  if (isShort) return commonExperiments;
  return [
    ...commonExperiments,
    {
      figures: [atMost("RSS after 100,000 puts, MiB", (etcd) => 2 * etcd)],
      run: async (server) => [(await rssAfterPuts(server, 100_000)) / MIB],
    },
    {
      figures: [atMost("start of a killed follower, ms", (etcd) => etcd + 300)],
      run: async (server) => [median(await measureRestartTimes(server, { size: 3, keys: 1000, times }))],
    },
    {
      figures: [atMost("start of a killed member with a million keys, ms", (etcd) => etcd)],
      run: async (server) => [median(await measureRestartTimes(server, { size: 1, keys: 1_000_000, times: 3 }))],
    },
    {
      figures: [{ name: "writes a second under kills", digits: 0, bound: "at least", limit: (etcd) => 0.7 * etcd }],
      run: async (server) => [await writesUnderKills(server, 18)],
    },
  ];
}
