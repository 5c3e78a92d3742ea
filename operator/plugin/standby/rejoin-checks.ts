import type { KubeObject } from "../../kube/kube-object.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { wasBootstrapped } from "../../types/cluster/incarnation.ts";
import { findCondition } from "../../types/condition.ts";
import { ANNOTATIONS } from "../../types/names.ts";
import { isKeptClaim } from "../../resources/storage/claim-record.ts";
import { collectStatusInputs } from "../commands/status.ts";
import { PluginError } from "../plugin-error.ts";
import { clusterSummary } from "../status/cluster-summary.ts";
import { linkedPods } from "./link-service.ts";
import type { Site } from "./partner-site.ts";
import { replacementOf } from "../../types/cluster/seeding-schema.ts";

const PAGE = "docs/operator/failover.md";

/** Throws unless the site is a primary that serves now. Its status alone may be older than its pods. */
export async function requireServingPrimary({ session, cluster }: Site): Promise<void> {
  const { metadata, status } = cluster;
  const refuse = (cause: string): never => {
    throw new PluginError(`${metadata.name} is not the serving primary, because ${cause}: no volume was deleted`);
  };
  if (status?.partner?.role !== "Primary") refuse(`its role is ${status?.partner?.role ?? "unknown"}`);
  if (metadata.deletionTimestamp !== undefined || replacementOf(status)) refuse("it is being deleted or rebuilt");
  if (status?.observedGeneration !== metadata.generation) refuse("its operator has not seen its spec");
  const available = findCondition(status?.conditions, "Available");
  if (available?.status !== "True") refuse(available?.message ?? "it is not available");
  const inputs = await collectStatusInputs(session, cluster);
  if (!inputs.pods) refuse("you may not list its pods to confirm that");
  const { stale, message, leader, members } = clusterSummary(inputs);
  if (stale) refuse(message);
  if (!members.some(({ name, healthy }) => name === leader && healthy)) refuse("none of its members is the leader");
}

const isInSync = ({ status: own }: EtcdCluster): boolean =>
  findCondition(own?.conditions, "StandbyInSync")?.status === "True";

/** Throws if the site may serve as a primary, or already follows its partner. */
export async function requireDispensable({ session, cluster }: Site, primary: EtcdCluster): Promise<void> {
  const { metadata, status } = cluster;
  if (isInSync(cluster) && isInSync(primary))
    throw new PluginError(`${metadata.name} is in sync with ${primary.metadata.name}, so it need not rejoin`);
  // The pods of a site without data only wait, unless they are about to adopt volumes.
  const isRefused = findCondition(status?.conditions, "Ready")?.reason === "PartnerIsPrimary";
  const hasData = wasBootstrapped(cluster) || (cluster.spec.bootstrap?.adopt !== undefined && !isRefused);
  if (status?.partner?.role === "Standby" || !hasData || (await session.pods(metadata.name)).length === 0) return;
  throw new PluginError(
    `${metadata.name} has pods that may serve as a primary: check which site to keep, and fence the other, as in ${PAGE}`,
  );
}

/**
 * Returns why the site may hold the only copy of writes that no failover has given up. A failover or a recovery starts a
 * new incarnation, with a revision far above the old site's.
 */
export function onlyCopyRisk(
  cluster: EtcdCluster,
  { metadata: { name }, status }: EtcdCluster,
  claims: readonly KubeObject[],
): string | undefined {
  const { highestRevision = 0 } = cluster.status ?? {};
  const kept = claims.find(isKeptClaim);
  if (kept) return `${kept.metadata.name} is a kept copy`;
  if (wasBootstrapped(cluster) && cluster.status?.partner?.role === "Standby")
    return `it is a standby that has stopped following ${name}`;
  if (!wasBootstrapped(cluster) && claims.length > 0) return "the age of its retained PVCs is unknown";
  if (highestRevision > (status?.highestRevision ?? 0)) return `its revision is higher than that of ${name}`;
  // An EtcdCluster that has adopted the new primary's volumes does not know of the failover.
  const successors = claims.map(({ metadata }) => metadata.annotations?.[ANNOTATIONS.successor]);
  const isSuccessor = status?.clusterID !== undefined && successors.includes(status.clusterID);
  return status?.life === undefined && !isSuccessor ? `${name} has not failed over from it` : undefined;
}

/** Throws if the site has no host for a member of the primary. Such a member may become the leader. */
export function requireHosts({ metadata, spec }: EtcdCluster, primary: EtcdCluster): void {
  const [hosts, needed] = [spec.partner?.hosts?.length, linkedPods(primary)];
  if (hosts === undefined || hosts >= needed || needed === primary.spec.replicas) return;
  const { name } = primary.metadata;
  const link = `put the output of "kubectl kvorum link ${name}" in spec.partner.hosts of ${metadata.name}`;
  throw new PluginError(
    `kept volumes have moved members of ${name} to pods for which ${metadata.name} has no host: ${link}, or release the copies, as in docs/runbooks/restores.md#copykept`,
  );
}
