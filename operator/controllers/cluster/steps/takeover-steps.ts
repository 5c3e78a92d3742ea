import { failpoint } from "../../../config/failpoint.ts";
import { deleteObject } from "../../../kube/delete-object.ts";
import { configMapKind } from "../../../kube/kinds.ts";
import type { BeginTakeOver, EndTakeOver } from "../../../plan/cluster/step.ts";
import { inheritedFrom } from "../../../resources/inherited-metadata.ts";
import { takeoverAnchorName, clusterLabels } from "../../../types/names.ts";
import { isOwnerless } from "../../own-object.ts";
import { createObject } from "../../write-object.ts";
import { recordStatus, writeStatus } from "./record-status.ts";
import { StepError } from "./step-error.ts";
import type { StepContext } from "./step-executor.ts";

const ANCHOR_NOTE =
  "Keeps the members running during a takeover, even if the EtcdCluster is deleted. The operator deletes it afterwards.";

/**
 * Begins a takeover, in which this cluster's members replace those of a running etcd (the source). It creates the
 * anchor ConfigMap and records the source in the status.
 *
 * The anchor is a second owner of the cluster's objects. A foreground deletion removes an EtcdCluster's objects before
 * its finalizer acts, but spares those that have another owner.
 */
export async function beginTakeOver({ clusterId, members, tls }: BeginTakeOver, context: StepContext): Promise<void> {
  const { dependencies, cluster } = context;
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
  await recordStatus(context, {
    ...context.cluster.status,
    clusterID: clusterId,
    takeOver: { phase: "Joining", anchorUID: anchor.metadata.uid, members, ...(tls && { tls }) },
  });
  await failpoint("after-latch-cluster");
}

/**
 * Deletes the anchor, and records that the takeover has ended. If the takeover was reverted instead of finished, the
 * status is reset to that of a cluster that was never bootstrapped.
 */
export async function endTakeOver({ phase }: EndTakeOver, context: StepContext): Promise<void> {
  const { dependencies, cluster, observation } = context;
  const { client } = dependencies;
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
  await writeStatus(context, (status) => ({ ...(phase === "Finished" ? status : resetStatus), takeOver: { phase } }));
}
