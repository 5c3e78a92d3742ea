import { failpoint } from "../../../config/failpoint.ts";
import { deleteObject } from "../../../kube/delete-object.ts";
import { configMapKind } from "../../../kube/kinds.ts";
import { clusterKind } from "../../../kube/kvorum-kinds.ts";
import { patchStatus } from "../../../kube/patch-status.ts";
import type { BeginTakeOver, EndTakeOver } from "../../../plan/cluster/step.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { takeoverAnchorName, clusterLabels } from "../../../types/names.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { isOwnerless } from "../../own-object.ts";
import type { Observed } from "../observe/observe-cluster.ts";
import { DONE, type StepOutcome } from "./member-steps.ts";
import { recordStatus } from "./record-status.ts";
import { StepError } from "./step-error.ts";
import { inheritedFrom } from "../../../resources/inherited-metadata.ts";
import { createObject } from "../../write-object.ts";

const ANCHOR_NOTE =
  "Keeps the members running during a takeover, even if the EtcdCluster is deleted. The operator deletes it afterwards.";

/**
 * Begins a takeover, in which this cluster's members replace those of a running etcd (the source). It creates the
 * anchor ConfigMap and records the source in the status.
 *
 * The anchor is a second owner of the cluster's objects. A foreground deletion removes an EtcdCluster's objects before
 * its finalizer acts, but spares those that have another owner.
 */
export async function beginTakeOver(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { clusterId, members, tls }: BeginTakeOver,
): Promise<StepOutcome> {
  const { name, namespace } = cluster.metadata;
  const key = { namespace, name: takeoverAnchorName(name) };
  const desired = {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { ...key, labels: clusterLabels(name) },
    data: { purpose: ANCHOR_NOTE },
  };
  const anchor =
    (await dependencies.client.find(configMapKind, key)) ??
    (await createObject(dependencies, configMapKind, desired, inheritedFrom(cluster.spec)));
  if (!isOwnerless(name, anchor))
    throw new StepError(`a ConfigMap ${key.name} exists that does not belong to this cluster: delete it`);
  await recordStatus(dependencies, cluster, {
    clusterID: clusterId,
    takeOver: { phase: "Joining", anchorUID: anchor.metadata.uid, members, ...(tls && { tls }) },
  });
  await failpoint("after-latch-cluster");
  return DONE;
}

/**
 * Deletes the anchor, and records that the takeover has ended. If the takeover was reverted instead of finished, the
 * status is reset to that of a cluster that was never bootstrapped.
 */
export async function endTakeOver(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { phase }: EndTakeOver,
  { observation }: Observed,
): Promise<StepOutcome> {
  const { client, informers } = dependencies;
  const { name, namespace } = cluster.metadata;
  const anchor = await client.find(configMapKind, { namespace, name: takeoverAnchorName(name) });
  if (anchor && anchor.metadata.uid === cluster.status?.takeOver?.anchorUID) {
    // After a deletion with --cascade=orphan, the anchor is the only owner of pods that are meant to stay.
    const propagation =
      phase === "Finished" && observation.cluster.deletion?.isOrphaning === true ? "Orphan" : "Background";
    await deleteObject(client, configMapKind, anchor, "same-object", { propagation });
  }
  const {
    clusterID: _id,
    voters: _voters,
    learners: _learners,
    leader: _leader,
    etcdVersion: _version,
    ...resetStatus
  } = cluster.status ?? {};
  const status = { ...(phase === "Finished" ? cluster.status : resetStatus), takeOver: { phase } };
  await patchStatus(client, clusterKind, cluster, status, informers.clusters);
  return DONE;
}
