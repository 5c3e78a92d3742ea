import { sampleLines } from "#/operator/types/metrics-text.ts";
import { must } from "#/server/lib/base/assert.ts";
import { waitUntil } from "../time/wait-until.ts";
import type { ClusterMember } from "./cluster.ts";

const TIMEOUT_MS = 600_000;
/** A follower has caught up once it lacks fewer entries than this. */
const LEVEL_ENTRIES = 20n;

export async function waitUntilLevel(follower: ClusterMember, leader: ClusterMember): Promise<void> {
  const isLevel = async () => {
    const { raftAppliedIndex } = await leader.client.status();
    return (await follower.client.status(2000)).raftAppliedIndex + LEVEL_ENTRIES >= raftAppliedIndex || undefined;
  };
  await waitUntil("the follower has caught up", isLevel, { timeoutMs: TIMEOUT_MS, everyMs: 200 });
}

export async function metricSum({ clientUrl }: ClusterMember, metric: string): Promise<number> {
  const samples = sampleLines(await (await fetch(`${clientUrl}/metrics`)).text()).filter(({ name }) => name === metric);
  must(samples[0], `the member has the metric ${metric}`);
  return samples.reduce((sum, { value }) => sum + value, 0);
}
