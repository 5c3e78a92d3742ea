import type { ClusterMember } from "../../support/cluster.ts";
import { processCpuSeconds, processMemory } from "../../support/process-stats.ts";
import { usedBytes } from "./disk.ts";
import type { Driver, Figures } from "./driver.ts";

const MIB = 1024 * 1024;

type Run = (member: ClusterMember, driver: Driver) => Promise<Figures>;

export interface Step {
  readonly name: string;
  /** The steps that must run before it. */
  readonly needs: readonly string[];
  /** Whether it runs on an empty member of its own whose syncs are delayed. */
  readonly hasSlowSyncs?: boolean;
  readonly run: Run;
}

/** The names that targets or other steps refer to. */
export const FILL = "fill, transactions of 100 puts";
export const RANDOM_GET = "random get, 100 clients";
export const UPDATE = "Kubernetes update";
export const WATCHED_PUT = "watched put";
export const LIST = "namespace list";
export const SNAPSHOT = "snapshot";
export const SLOW_PUT = "put with 5 ms syncs, 100 clients";
const RESTART = "restart after kill -9";

/** All steps in the order in which they run. */
export const STEPS: readonly Step[] = [
  { name: FILL, needs: [], run: sequence(load("fill", 8), memory, disk, countKeys) },
  onStore(RANDOM_GET, load("get", 100)),
  onStore("random get, one client", load("get", 1), memory),
  onStore(UPDATE, load("update", 100)),
  onStore(WATCHED_PUT, load("watched-put", 100)),
  onStore("page of 500 keys", load("page", 1)),
  onStore(LIST, load("list", 1), memory),
  onStore("compaction", maintenance("compact")),
  onStore(SNAPSHOT, maintenance("snapshot")),
  onStore("HashKV", maintenance("hash")),
  onStore("defragmentation", maintenance("defragment"), memory, disk),
  onStore(RESTART, restart, memory),
  { name: "random get after the restart", needs: [FILL, RESTART], run: sequence(load("get", 100), countKeys) },
  { name: SLOW_PUT, needs: [], hasSlowSyncs: true, run: load("put", 100) },
];

function onStore(name: string, ...runs: readonly Run[]): Step {
  return { name, needs: [FILL], run: sequence(...runs) };
}

function sequence(...runs: readonly Run[]): Run {
  return async (member, driver) => {
    const figures = {};
    for (const run of runs) Object.assign(figures, await run(member, driver));
    return figures;
  };
}

function load(step: string, clients: number): Run {
  return async (member, driver) => {
    const before = processCpuSeconds(member.pid);
    const { operations = Number.NaN, ...figures } = await driver(member.clientUrl, step, clients);
    return { ...figures, cpuMicros: ((processCpuSeconds(member.pid) - before) * 1e6) / operations };
  };
}

/** The task and the lone writer have one connection each. */
function maintenance(step: string): Run {
  return (member, driver) => driver(member.clientUrl, step, 2);
}

async function restart(member: ClusterMember, driver: Driver): Promise<Figures> {
  await member.kill();
  const startMs = Date.now();
  member.start();
  const { readAtMs = Number.NaN } = await driver(member.clientUrl, "first-read", 1);
  return { seconds: (readAtMs - startMs) / 1000 };
}

function countKeys(member: ClusterMember, driver: Driver): Promise<Figures> {
  return driver(member.clientUrl, "count", 1);
}

function memory(member: ClusterMember): Promise<Figures> {
  return Promise.resolve({ anonymousMib: processMemory(member.pid).anonymous / MIB });
}

function disk(member: ClusterMember): Promise<Figures> {
  return Promise.resolve({ diskMib: usedBytes(member.dataDir) / MIB });
}
