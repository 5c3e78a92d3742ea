import { MEMBER_CONTAINER } from "../../types/names.ts";
import { relativeTime } from "../output.ts";
import type { MemberPod } from "../session.ts";
import type { Problem } from "./problems.ts";

/** How long a kill is reported, unless the pod is replaced earlier. */
const REPORTED_FOR_MS = 86_400_000;

const REMEDY =
  "Raise spec.resources.limits.memory, and request the same amount. See docs/troubleshooting.md#oomkilled.";

/**
 * Reports the members that were recently killed for lack of memory. Such a member is often healthy again within
 * seconds, and the cluster's conditions then show nothing.
 */
export function memoryKills(pods: readonly MemberPod[], nowMs: number): readonly Problem[] {
  const kills = pods.flatMap((pod) => killText(pod, nowMs) ?? []);
  return kills.length === 0 ? [] : [{ reason: "OOMKilled", message: kills.join("; "), remedy: REMEDY }];
}

function killText({ metadata, spec, status }: MemberPod, nowMs: number): string | undefined {
  const { state, lastState } = status?.containerStatuses?.find(({ name }) => name === MEMBER_CONTAINER) ?? {};
  const { reason, finishedAt } = state?.terminated ?? lastState?.terminated ?? {};
  if (reason !== "OOMKilled" || finishedAt === undefined || nowMs - Date.parse(finishedAt) > REPORTED_FOR_MS)
    return undefined;
  const limit = spec?.containers.find(({ name }) => name === MEMBER_CONTAINER)?.resources?.limits?.["memory"];
  const kill = `${metadata.name} was killed ${relativeTime(finishedAt, nowMs)}`;
  return limit === undefined ? `${kill}, when its node ran out of memory` : `${kill}, with a memory limit of ${limit}`;
}
