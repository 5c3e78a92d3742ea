import { covers } from "../kube/covers.ts";
import type { EtcdCluster } from "../types/cluster/etcd-cluster.ts";
import { followsPartner } from "../types/cluster/partner-state.ts";
import { runbookSuffix } from "../types/cluster/runbook.ts";
import { lastClusterId } from "../types/cluster/seeding-schema.ts";
import { findCondition } from "../types/condition.ts";
import { formatBytes } from "../../server/lib/base/format-bytes.ts";
import { collectStatusInputs } from "./commands/status.ts";
import { canceledProgress, clusterProgress, rereadCluster, type Progress } from "./follow.ts";
import { wayBack } from "./replaced-data.ts";
import type { Session } from "./session.ts";
import { clusterSummary } from "./status/cluster-summary.ts";

const FAILURE_REASONS = ["RecoveryBlocked", "PartnerIsPrimary"] as const;

/** Polls the recovery in `request`. It is done only if it has rebuilt the cluster, and the cluster accepts writes. */
export async function recoveryProgress(session: Session, original: EtcdCluster, request: object): Promise<Progress> {
  const current = await rereadCluster(session, original);
  const { metadata, status: { clusterID, conditions, seeding } = {} } = current;
  const cause = cancellation(original, current, request);
  if (cause !== undefined) return canceledProgress(current, cause);
  if (seeding?.phase === "Lost")
    return {
      state: "Failed",
      message: `the first member of ${metadata.name} has failed: "kubectl kvorum status ${metadata.name}" shows the next step`,
    };
  if (clusterID === undefined || clusterID === lastClusterId(original.status))
    return clusterProgress(current, FAILURE_REASONS, undefined);
  const refusal = (problem: string): Progress => ({
    state: "Failed",
    message: `${metadata.name} has the new cluster ID ${clusterID}, but refuses writes: ${problem}`,
  });
  const available = findCondition(conditions, "Available");
  if (available?.reason === "NoSpace") return refusal(available.message);
  if (!seeding && current.status?.quorumLostAt !== undefined) return refusal(available?.message ?? "");
  // The replaced data is recorded when the procedure ends.
  const result = seeding
    ? undefined
    : `${metadata.name} is recovered${origin(current)}, with the cluster ID ${clusterID}`;
  const progress = clusterProgress(current, FAILURE_REASONS, result);
  if (progress.state !== "Done") return progress;
  const problem = await quotaProblem(session, current);
  const { state, message } = problem === undefined ? progress : refusal(problem);
  const saved = current.status?.replacedData;
  const isOwn = saved && saved.restoreUID !== original.status?.replacedData?.restoreUID;
  return { state, message: isOwn ? `${message}\n${wayBack(session, metadata.name, saved)}` : message };
}

function origin({ status }: EtcdCluster): string {
  const { member, revision } = status?.lineage?.parent ?? {};
  const parts = [...(revision === undefined ? [] : [`revision ${String(revision)}`]), ...(member ? [member] : [])];
  return parts.length > 0 ? ` from ${parts.join(" of ")}` : "";
}

/** Describes why the request has ended without its effect, if it has. */
function cancellation(original: EtcdCluster, current: EtcdCluster, request: object): string | undefined {
  const { metadata, spec, status: { clusterID, seeding, quorumLostAt, partner } = {} } = current;
  if (seeding?.cause === "Restore") return "an in-place restore has replaced the recovery";
  const isUnchanged = clusterID === lastClusterId(original.status);
  // Once the rebuild has begun, the removal of the request may come too late to stop it.
  if (!covers(spec.recovery, request) && (isUnchanged || (spec.recovery && clusterID !== undefined)))
    return "spec.recovery was removed, or replaced by another recovery";
  if (!isUnchanged || quorumLostAt === original.status?.quorumLostAt) return undefined;
  const possible = findCondition(current.status?.conditions, "RecoveryPossible");
  if (possible?.reason === "PartnerIsPrimary")
    return `the operator has refused and canceled the request: ${possible.message}`;
  return followsPartner(current)
    ? `the failover was canceled, because ${String(partner?.name)} has returned, and ${metadata.name} is still the standby`
    : "the recovery was canceled, because the quorum has returned";
}

/** A member raises NOSPACE only at the next write, so a cluster that is over its quota can still be Ready. */
async function quotaProblem(session: Session, cluster: EtcdCluster): Promise<string | undefined> {
  const { members } = clusterSummary(await collectStatusInputs(session, cluster));
  const full = members.find(({ dbSizeBytes = 0, quotaBytes = Infinity }) => dbSizeBytes >= quotaBytes);
  if (!full) return undefined;
  const sizes = `${formatBytes(full.dbSizeBytes ?? 0)}, and its quota is ${formatBytes(full.quotaBytes ?? 0)}`;
  return `${full.name} holds ${sizes}${runbookSuffix("NoSpace")}`;
}
