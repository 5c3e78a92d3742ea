import type { MemberProgress } from "../../types/cluster/member-progress.ts";
import { timestamp } from "../../types/condition.ts";
import type { Observation, Pod } from "./observation.ts";

/** How long the status keeps its figures. Each write of the status causes the next reconcile, which sees new ones. */
const REFRESH_MS = 5000;

/** Returns the long work of a pod's member, for the status and its messages. */
export function memberProgress(observation: Observation, pod: Pod | undefined): MemberProgress | undefined {
  const current = pod && currentWork(observation, pod);
  if (!current) return undefined;
  const { recorded, nowMs } = observation;
  const previous = recorded.members?.find(({ name }) => name === pod.name)?.progress;
  if (previous?.step === current.step) {
    const isSame = previous.doneBytes === current.doneBytes && previous.remainingEntries === current.remainingEntries;
    const updatedMs = Date.parse(previous.updatedAt);
    if (isSame || Math.abs(nowMs - updatedMs) < REFRESH_MS) return previous;
    // The lag of a stuck member grows with every write, which is not progress.
    const hasAdvanced = pod.lastProgressMs !== undefined && Date.parse(timestamp(pod.lastProgressMs)) > updatedMs;
    if (!hasAdvanced && (current.remainingEntries ?? 0) > (previous.remainingEntries ?? 0)) return previous;
  }
  return { ...current, updatedAt: timestamp(nowMs) };
}

/**
 * Returns how long a wait that began at `sinceMs` has seen no progress of these pods. Every limit on a member's start or
 * catch-up applies to this time, because the whole time grows with the store.
 */
export function stalledForMs({ nowMs }: Observation, sinceMs: number, pods: readonly (Pod | undefined)[]): number {
  return nowMs - Math.max(sinceMs, ...pods.map((pod) => pod?.lastProgressMs ?? sinceMs));
}

function currentWork({ pods }: Observation, { process }: Pod): Omit<MemberProgress, "updatedAt"> | undefined {
  if (process.kind !== "Starting" && process.kind !== "Running") return undefined;
  if (process.task) return process.task;
  if (process.appliedIndex === undefined) return undefined;
  const commits = pods.map(({ process: other }) => (other.kind === "Running" && other.healthy ? other.raftIndex : 0));
  const remainingEntries = Math.max(...commits) - process.appliedIndex;
  return remainingEntries > 0 ? { step: "ApplyingLog", remainingEntries } : undefined;
}
