import { deleteObject } from "../../kube/delete-object.ts";
import { jobKind } from "../../kube/kinds.ts";
import { keyText } from "../../kube/object-key.ts";
import { convertStatus } from "../../plan/cluster/status/convert-status.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { ownObject } from "../own-object.ts";
import { clusterObjects, observedClaim } from "./cluster-objects.ts";
import { recordStatus } from "./steps/record-status.ts";

/** Stores a status of an earlier format in the current one. The earlier fields go only once the new record is stored. */
export async function convertCluster(dependencies: ControllerDependencies, cluster: EtcdCluster): Promise<EtcdCluster> {
  const { client, informers } = dependencies;
  const claims = clusterObjects(informers, cluster).claims.map(({ ordinal, claim }) =>
    observedClaim(ordinal, claim, cluster),
  );
  const status = convertStatus(cluster, claims);
  if (!status) return cluster;
  // A restore in the format of b60c2525 may have this Job, which holds a member's volume until it is deleted.
  const { namespace, name } = cluster.metadata;
  const job = ownObject(cluster, informers.jobs.get(keyText({ namespace, name: `${name}-archive` })));
  if (job) await deleteObject(client, jobKind, job, "same-object", { propagation: "Foreground" });
  const withBoth = await recordStatus({ dependencies, cluster }, { ...cluster.status, ...status });
  return (await recordStatus(withBoth, status)).cluster;
}
