import { join } from "node:path";
import { Cluster } from "../../support/members/cluster.ts";
import type { ServerBinary } from "../../support/members/server-binary.ts";
import { SYNC_CALLS, systemCalls } from "../../support/processes/system-calls.ts";
import { benchmark } from "./benchmark-tool.ts";

const STRACE = ["strace", "-D", "-f", "--seccomp-bpf", "-e", `trace=${SYNC_CALLS}`, "-o"];

/** The number of disk syncs that the leader performs while 100 clients send puts. */
export interface SyncCount {
  readonly puts: number;
  /** The number of syncs during the puts, across all files. */
  readonly syncs: number;
  readonly perPut: number;
}

/** Counts the leader's syncs with strace. Only sync calls are traced, so the server is hardly slowed down. */
export async function syncsPerPut(binary: ServerBinary, size: number, puts: number): Promise<SyncCount> {
  const cluster = await Cluster.create({
    binary,
    size,
    wrapper: ({ folder }) => [...STRACE, join(folder, "trace")],
  });
  try {
    await cluster.start();
    const leader = await cluster.leader();
    const trace = join(leader.folder, "trace");
    const load = { operation: "put", clients: 100, connections: 10 } as const;
    await benchmark(cluster.endpointsFlag, { ...load, total: Math.ceil(puts / 10) });
    const syncsBefore = countSyncs(trace);
    await benchmark(cluster.endpointsFlag, { ...load, total: puts });
    const syncs = countSyncs(trace) - syncsBefore;
    return { puts, syncs, perPut: syncs / puts };
  } finally {
    await cluster.destroy();
  }
}

function countSyncs(trace: string): number {
  return systemCalls(trace).filter(({ isSync }) => isSync).length;
}
