import { failpoint } from "../../../config/failpoint.ts";
import { deleteObject } from "../../../kube/delete-object.ts";
import { configMapKind } from "../../../kube/kinds.ts";
import { clusterKind } from "../../../kube/kvorum-kinds.ts";
import { patchStatus } from "../../../kube/patch-status.ts";
import type { BeginTakeOver, EndTakeOver } from "../../../plan/cluster/step.ts";
import type { EtcdCluster } from "../../../types/etcd-cluster.ts";
import { anchorName, clusterLabels } from "../../../types/names.ts";
import type { ControllerWorld } from "../../controller-world.ts";
import { isOwnerless } from "../../own-object.ts";
import type { Observed } from "../observe/observe-cluster.ts";
import { DONE, type StepOutcome } from "./member-steps.ts";
import { recordStatus } from "./record-status.ts";
import { StepError } from "./step-error.ts";

const ANCHOR_NOTE =
  "Keeps the members running during a takeover, even if the EtcdCluster is deleted. The operator deletes it afterwards.";

/**
 * Creates the anchor, and records the source in the status. A foreground deletion removes an EtcdCluster's objects before
 * its finalizer acts, but spares those that have another owner.
 */
export async function beginTakeOver(
  world: ControllerWorld,
  cluster: EtcdCluster,
  { clusterId, members }: BeginTakeOver,
): Promise<StepOutcome> {
  const { name, namespace } = cluster.metadata;
  const place = { namespace, name: anchorName(name) };
  const wanted = {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { ...place, labels: clusterLabels(name) },
    data: { purpose: ANCHOR_NOTE },
  };
  const anchor = (await world.client.find(configMapKind, place)) ?? (await world.client.create(configMapKind, wanted));
  if (!isOwnerless(name, anchor))
    throw new StepError(`a ConfigMap ${place.name} exists that does not belong to this cluster: delete it`);
  await recordStatus(world, cluster, {
    clusterID: clusterId,
    takeOver: { phase: "Joining", anchorUID: anchor.metadata.uid, members },
  });
  await failpoint("after-latch-cluster");
  return DONE;
}

/** Deletes the anchor, and records the end. A cluster that has given back is one that was never bootstrapped. */
export async function endTakeOver(
  world: ControllerWorld,
  cluster: EtcdCluster,
  { phase }: EndTakeOver,
  { observation }: Observed,
): Promise<StepOutcome> {
  const { client, informers } = world;
  const { name, namespace } = cluster.metadata;
  const anchor = await client.find(configMapKind, { namespace, name: anchorName(name) });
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
    ...unfounded
  } = cluster.status ?? {};
  const status = { ...(phase === "Finished" ? cluster.status : unfounded), takeOver: { phase } };
  await patchStatus(client, clusterKind, cluster, status, informers.clusters);
  return DONE;
}
