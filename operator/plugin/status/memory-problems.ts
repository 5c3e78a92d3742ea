import { memberContainerStatus } from "../../kube/member-container-status.ts";
import { MEMBER_CONTAINER } from "../../types/names.ts";
import { metricValue } from "../members/member-metrics.ts";
import { relativeTime } from "../output.ts";
import type { MemberPod } from "../session.ts";
import { editCluster } from "./next-command.ts";
import type { Problem } from "./problem.ts";
import type { StatusEvidence } from "./stale-status.ts";

/** How long a kill is reported, unless the pod is replaced earlier. */
const REPORTED_FOR_MS = 86_400_000;
/** The share of its limit at which a key index is reported, as by the alert KvorumMemoryLow. */
const LOW_MEMORY_SHARE = 0.8;

const REMEDY = "Raise spec.resources.limits.memory, and request the same amount.";

/**
 * Reports the members that were recently killed for lack of memory, or else a key index near its limit. A killed member
 * is often healthy again within seconds, and the cluster's conditions show neither.
 */
export function memoryProblems(evidence: StatusEvidence, nowMs: number): readonly Problem[] {
  const common = { severity: "Warning", command: editCluster(evidence) } as const;
  const kills = (evidence.pods ?? []).flatMap((pod) => killText(evidence, pod, nowMs) ?? []);
  const remedy = `${REMEDY} See docs/troubleshooting.md#oomkilled.`;
  if (kills.length > 0) return [{ ...common, reason: "OOMKilled", message: kills.join("; "), remedy }];
  const share = Math.max(...[...evidence.scrapes.texts.values()].map(indexShare));
  if (share <= LOW_MEMORY_SHARE) return [];
  const message = `a key index uses ${(100 * share).toFixed(0)}% of its memory, and the cluster rejects writes at 100%`;
  return [{ ...common, reason: "MemoryLow", message, remedy: REMEDY }];
}

function indexShare(metrics: string): number {
  const limitBytes = metricValue(metrics, "kvorum_index_memory_limit_bytes") || Infinity;
  return (metricValue(metrics, "kvorum_index_memory_bytes") ?? 0) / limitBytes;
}

function killText(
  { cluster }: StatusEvidence,
  { metadata, spec, status }: MemberPod,
  nowMs: number,
): string | undefined {
  const { state, lastState } = memberContainerStatus(status) ?? {};
  // While the container is down, the line of the unhealthy member names its exit.
  if (!state?.running && cluster.status?.members?.some(({ name, healthy }) => name === metadata.name && !healthy))
    return undefined;
  const { reason, finishedAt } = state?.terminated ?? lastState?.terminated ?? {};
  if (reason !== "OOMKilled" || finishedAt === undefined || nowMs - Date.parse(finishedAt) > REPORTED_FOR_MS)
    return undefined;
  const limit = spec?.containers.find(({ name }) => name === MEMBER_CONTAINER)?.resources?.limits?.["memory"];
  const kill = `${metadata.name} was killed ${relativeTime(finishedAt, nowMs)}`;
  return limit === undefined ? `${kill}, when its node ran out of memory` : `${kill}, with a memory limit of ${limit}`;
}
