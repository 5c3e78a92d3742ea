import type { NodeId } from "#/server/lib/base/ids.ts";
import type { Configuration } from "#/server/consensus/raft/configuration.ts";
import type { ProgressStatus } from "#/server/consensus/raft/status.ts";
import { sortedIds } from "#/server/consensus/raft/sorted-ids.ts";

/** Formats a set of member IDs as in the test vectors of etcd's Raft library. */
export function describeIds(ids: Iterable<NodeId>): string {
  return `(${sortedIds(ids).join(" ")})`;
}

/** Formats a configuration as in the test vectors. */
export function describeConfiguration(configuration: Configuration): string {
  const { incoming, outgoing, learners, learnersNext, autoLeave } = configuration;
  let text = `voters=${describeIds(incoming)}`;
  if (outgoing.size > 0) text += `&&${describeIds(outgoing)}`;
  if (learners.size > 0) text += ` learners=${describeIds(learners)}`;
  if (learnersNext.size > 0) text += ` learners_next=${describeIds(learnersNext)}`;
  return autoLeave ? `${text} autoleave` : text;
}

const stateNames = { probe: "StateProbe", replicate: "StateReplicate", snapshot: "StateSnapshot" } as const;

/** Formats the followers' progress as in the test vectors, one follower per line. */
export function describeProgress(progress: ReadonlyMap<NodeId, ProgressStatus>): string {
  return sortedIds(progress.keys())
    .map((id) => `${id}: ${describeFollower(progress.get(id)!)}\n`)
    .join("");
}

function describeFollower(progress: ProgressStatus): string {
  let text = `${stateNames[progress.state]} match=${progress.match} next=${progress.next}`;
  if (progress.isLearner) text += " learner";
  if (progress.isPaused) text += " paused";
  if (progress.pendingSnapshot > 0) text += ` pendingSnap=${progress.pendingSnapshot}`;
  if (!progress.isRecentlyActive) text += " inactive";
  if (progress.inflightMessages > 0) text += ` inflight=${progress.inflightMessages}`;
  if (progress.inflightMessages > 0 && progress.isInflightFull) text += "[full]";
  return text;
}
