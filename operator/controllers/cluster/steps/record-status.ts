import { covers } from "../../../kube/covers.ts";
import { clusterKind } from "../../../kube/kvorum-kinds.ts";
import { patchStatus } from "../../../kube/patch-status.ts";
import type { EtcdClusterStatus } from "../../../types/cluster/etcd-cluster-status.ts";
import type { Seeding } from "../../../types/cluster/seeding-schema.ts";
import { StepError } from "./step-error.ts";
import type { StepContext } from "./step-executor.ts";

/**
 * Writes a cluster's status, with the resourceVersion that the decision was based on as a precondition. If the
 * object has changed since, the write fails with Conflict and the rest of the step does not run. Returns the context
 * with the written cluster.
 */
export async function recordStatus<Context extends Pick<StepContext, "dependencies" | "cluster">>(
  context: Context,
  status: EtcdClusterStatus,
): Promise<Context> {
  const { client, informers } = context.dependencies;
  const cluster = await patchStatus(client, clusterKind, context.cluster, status, informers.clusters);
  if (!covers(cluster.status?.seeding, status.seeding))
    throw new StepError("the API server has dropped fields of status.seeding: apply the CRDs of this release");
  return { ...context, cluster };
}

/** Changes `status.seeding` in the same way. */
export function recordSeeding(context: StepContext, change: (seeding: Seeding) => Seeding): Promise<StepContext> {
  const { status } = context.cluster;
  if (!status?.seeding) throw new StepError("the cluster is not being seeded");
  return recordStatus(context, { ...status, seeding: change(status.seeding) });
}

/** Changes the status in the same way, as the last action of a step. */
export async function writeStatus(
  context: StepContext,
  change: (status: EtcdClusterStatus) => EtcdClusterStatus,
): Promise<void> {
  await recordStatus(context, change(context.cluster.status ?? {}));
}
