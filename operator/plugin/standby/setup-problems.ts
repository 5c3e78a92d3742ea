import { serviceKind } from "../../kube/kinds.ts";
import { userKind } from "../../kube/kvorum-kinds.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import { findCondition } from "../../types/condition.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import type { Session } from "../session.ts";
import type { Problem } from "../status/problems.ts";
import { ignoreForbidden } from "../status/stale-status.ts";
import {
  LINK_LABEL,
  linkedPods,
  linkHosts,
  linkServiceName,
  PUBLIC_LINK_REMEDY,
  publicLinks,
  type StoredService,
} from "./link-service.ts";

/** Lists the steps of the standby's page that a site with a partner still lacks. */
export async function setupProblems(session: Session, cluster: EtcdCluster): Promise<readonly Problem[]> {
  if (!cluster.spec.partner) return [];
  const [services = [], users = []] = await Promise.all([
    session.list(serviceKind, { [LINK_LABEL]: cluster.metadata.name }).catch(ignoreForbidden),
    session.list(userKind).catch(ignoreForbidden),
  ]);
  return [
    ...firstContactProblems(cluster),
    ...linkProblems(cluster, services),
    ...exposureProblems(cluster, services),
    ...userProblems(cluster, users),
  ];
}

/** These settings are optional, so they count as missing only until the sites have been in sync once. */
function firstContactProblems({ spec: { partner, access }, status }: EtcdCluster): readonly Problem[] {
  if (!partner || status?.partner?.lastSyncTime !== undefined) return [];
  const noHosts = {
    reason: "NoPartnerHosts",
    message: `spec.partner.hosts is not set, so ${partner.name}'s pods must resolve under their own Service's name`,
    remedy: `Set it to the output of "kubectl kvorum link ${partner.name}" in the other site.`,
  };
  const noPeers = {
    reason: "NoPartnerPeers",
    message: "spec.partner.peers is empty, so the NetworkPolicy blocks the other site",
    remedy: "List the addresses from which its connections arrive, or remove the field to admit all.",
  };
  const isBlocked = partner.peers?.length === 0 && status?.restricted === true && access?.networkPolicy !== "None";
  return [...(partner.hosts ? [] : [noHosts]), ...(isBlocked ? [noPeers] : [])];
}

function linkProblems(cluster: EtcdCluster, services: readonly StoredService[]): readonly Problem[] {
  const { metadata } = cluster;
  const missing = linkHosts(metadata.name, linkedPods(cluster), services).flatMap((host, ordinal) =>
    host === undefined ? [linkServiceName(metadata.name, ordinal)] : [],
  );
  // Without any such Service, the sites are connected in another way.
  if (services.length === 0 || missing.length === 0) return [];
  const remedy = `Run "kubectl kvorum add-standby" for the primary. It creates them, and gives their hosts to the other site.`;
  return [{ reason: "LinkMissing", message: `there is no load balancer for ${missing.join(", ")}`, remedy }];
}

function exposureProblems({ spec }: EtcdCluster, services: readonly StoredService[]): readonly Problem[] {
  const isNarrowed = spec.partner?.peers !== undefined && spec.access?.networkPolicy !== "None";
  const message = isNarrowed ? undefined : publicLinks(services);
  return message === undefined ? [] : [{ reason: "LinkPublic", message, remedy: PUBLIC_LINK_REMEDY }];
}

function userProblems(cluster: EtcdCluster, users: readonly EtcdUser[]): readonly Problem[] {
  const own = users.filter(({ spec }) => spec.clusterRef.name === cluster.metadata.name);
  const differing = own.filter(
    ({ status }) => findCondition(status?.conditions, "Ready")?.reason === "DiffersFromPrimary",
  );
  if (!followsPartner(cluster) || differing.length === 0) return [];
  const names = differing.map(({ metadata }) => metadata.name).join(", ");
  const remedy = `Run "kubectl kvorum copy-users ${String(cluster.spec.partner?.name)}" in the primary's site.`;
  return [{ reason: "DiffersFromPrimary", message: `these EtcdUsers differ from the primary's: ${names}`, remedy }];
}
