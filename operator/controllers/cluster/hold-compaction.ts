import { sendCompactionHold } from "../../etcd/identity.ts";
import { keyOf } from "../../kube/object-key.ts";
import { archivedRevision, lowestRevision } from "../../plan/backup/archived-revision.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { HexId } from "../../types/hex-id.ts";
import { BY_CLUSTER_REF } from "../backup/backup-indexes.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { clusterPeers } from "./cluster-clients.ts";
import type { Observed } from "./observe/observe-cluster.ts";
import { peerEndpoint } from "./observe/probe-members.ts";

/**
 * Tells each running member how far the archives have come, unless it knows already, so that its automatic compaction
 * waits for them. Any member may become the leader. A failed delivery needs no handling: the next reconcile repeats it.
 */
export async function holdCompaction(
  dependencies: Pick<ControllerDependencies, "requestPeer" | "informers" | "signer">,
  cluster: EtcdCluster,
  observed: Observed,
): Promise<void> {
  const deliveries = observed.probes.map(async ({ pod, compactionHold: held }) => {
    const url = peerEndpoint(pod);
    if (!held || url === undefined) return;
    const { podUid, etcdClusterId, sequence } = held;
    const partnerRevision = archivedAtPartner(observed, etcdClusterId);
    const revision = lowestRevision([archivedAtSite(dependencies, cluster, etcdClusterId), partnerRevision]);
    if (revision === held.revision && partnerRevision === held.partnerRevision) return;
    const request = { podUid, etcdClusterId, sequence: sequence + 1, revision, partnerRevision };
    await sendCompactionHold(url, dependencies.signer.sign(request), clusterPeers(dependencies, cluster));
  });
  await Promise.all(deliveries);
}

/** Returns the last revision that all of this site's archives have, or undefined if it has no archive. */
export function archivedAtSite(
  { informers }: Pick<ControllerDependencies, "informers">,
  cluster: EtcdCluster,
  clusterId: HexId,
): number | undefined {
  return archivedRevision(informers.schedules.byIndex(BY_CLUSTER_REF, keyOf(cluster)), clusterId);
}

/**
 * The primary's leader compacts for both sites, so the partner's archives count too. Its archiver may be down together
 * with its operator or its pods. An old report therefore still counts, and without one the members keep the last value.
 */
function archivedAtPartner({ observation: { partner }, probes }: Observed, clusterId: HexId): number | undefined {
  if (!partner?.isRequested) return undefined;
  const { report } = partner;
  if (report) return report.archived?.clusterId === clusterId ? report.archived.revision : undefined;
  const holds = probes.map(({ compactionHold }) => compactionHold).filter((hold) => hold?.etcdClusterId === clusterId);
  return lowestRevision(holds.map((hold) => hold?.partnerRevision));
}
