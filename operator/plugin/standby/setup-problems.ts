import { editCluster, inOtherSite, inPrimary, type Target } from "../status/next-command.ts";
import type { Problem } from "../status/problem.ts";
import {
  linkedPods,
  linkHosts,
  linkServiceName,
  PUBLIC_LINK_REMEDY,
  publicLinks,
  type StoredService,
} from "./link-service.ts";

type Gap = Omit<Problem, "severity">;

/** Lists the steps of the standby's page that a site with a partner still lacks. */
export function setupProblems(target: Target, links: readonly StoredService[]): readonly Problem[] {
  if (!target.cluster.spec.partner) return [];
  const gaps = [...firstContactGaps(target), ...linkGaps(target, links), ...exposureGaps(target, links)];
  return gaps.map((gap) => ({ severity: "Warning", ...gap }));
}

/** These settings are optional, so they count as missing only until the sites have been in sync once. */
function firstContactGaps(target: Target): readonly Gap[] {
  const {
    spec: { partner, access },
    status,
  } = target.cluster;
  if (!partner || status?.partner?.lastSyncTime !== undefined || status?.lastFailover) return [];
  const noHosts = {
    reason: "NoPartnerHosts",
    message: `spec.partner.hosts is not set, so ${partner.name}'s pods must resolve under their own Service's name`,
    remedy: "Set it to the output of the next command.",
    command: inOtherSite(target, "link"),
  };
  const noPeers = {
    reason: "NoPartnerPeers",
    message: "spec.partner.peers is empty, so the NetworkPolicy blocks the other site",
    remedy: "List the addresses from which its connections arrive, or remove the field to admit all.",
    command: editCluster(target),
  };
  const isBlocked = partner.peers?.length === 0 && status?.restricted === true && access?.networkPolicy !== "None";
  return [...(partner.hosts ? [] : [noHosts]), ...(isBlocked ? [noPeers] : [])];
}

function linkGaps(target: Target, services: readonly StoredService[]): readonly Gap[] {
  const { cluster } = target;
  const { name } = cluster.metadata;
  const missing = linkHosts(name, linkedPods(cluster), services).flatMap((host, ordinal) =>
    host === undefined ? [linkServiceName(name, ordinal)] : [],
  );
  // Without any such Service, the sites are connected in another way.
  if (services.length === 0 || missing.length === 0) return [];
  const message = `there is no load balancer for ${missing.join(", ")}`;
  const remedy = "The next command creates them, and gives their hosts to the other site.";
  return [{ reason: "LinkMissing", message, remedy, command: inPrimary(target, "add-standby") }];
}

function exposureGaps(target: Target, services: readonly StoredService[]): readonly Gap[] {
  const { partner, access } = target.cluster.spec;
  const message = partner?.peers !== undefined && access?.networkPolicy !== "None" ? undefined : publicLinks(services);
  if (message === undefined) return [];
  return [{ reason: "LinkPublic", message, remedy: PUBLIC_LINK_REMEDY, command: editCluster(target) }];
}
