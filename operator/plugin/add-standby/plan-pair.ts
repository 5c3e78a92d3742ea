import type { SecretData } from "../../certificates/secret-data.ts";
import { clusterKind } from "../../kube/kvorum-kinds.ts";
import { withEffectiveSettings } from "../../types/cluster/effective-settings.ts";
import type { EtcdClusterSpec } from "../../types/cluster/etcd-cluster-spec.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { Session } from "../session.ts";
import { listLinks } from "../standby/create-links.ts";
import { linkedPods, linkHosts, type StoredService } from "../standby/link-service.ts";
import type { NamedSite } from "../standby/partner-site.ts";
import {
  caSecretNames,
  findTarget,
  holdsData,
  sharedCAData,
  type CAFlags,
  type CATarget,
} from "../standby/shared-ca.ts";
import { requireNewStandby, requirePrimary, requireStandby } from "./check-pair.ts";
import { connectedSpec, copiedRecord, standbySpec, type Connection, type SpecFlags } from "./pair-specs.ts";
import { readStandbySite } from "./read-standby-site.ts";
import { standbySettings } from "./standby-settings.ts";

/** What a site has, and what it is to have. */
export interface SitePlan extends NamedSite {
  /** Undefined for a new standby. */
  readonly cluster: EtcdCluster | undefined;
  readonly spec: EtcdClusterSpec;
  readonly annotations: Readonly<Record<string, string>>;
  readonly links: readonly StoredService[];
  /** 0 if the sites are connected without link Services. */
  readonly linkCount: number;
}

/** Everything that `add-standby` does, apart from the users. The lists name settings of the standby. */
export interface PairPlan extends Readonly<Record<"omitted" | "changed" | "own" | "unchecked", readonly string[]>> {
  readonly primary: SitePlan & { readonly cluster: EtcdCluster };
  readonly standby: SitePlan;
  /** Undefined if both sites have the CA, or use their owner's certificates. */
  readonly ca: { readonly data: SecretData; readonly targets: readonly CATarget[] } | undefined;
}

/** Reads both sites, and writes nothing. Throws if they must not become a pair. */
export async function planPair(first: NamedSite, second: NamedSite, flags: SpecFlags & CAFlags): Promise<PairPlan> {
  const { primary, standby } = await readPair(first, second);
  const source = { ...primary, spec: withEffectiveSettings(primary) };
  const { site, unchecked } = await readStandbySite(second.session, source);
  const settings = standbySettings(source, site);
  const { spec, changed, own } = standbySpec(primary, standby, settings, flags);
  const [ownLinks, otherLinks] = [
    await listLinks(first.session, first.name),
    await listLinks(second.session, second.name),
  ];
  const usesLinks = !standby || ownLinks.length + otherLinks.length > 0;
  const [ownCount, otherCount] = usesLinks
    ? [linkedPods(primary), standby ? linkedPods({ ...standby, spec }) : spec.replicas]
    : [0, 0];
  const [ownSecret, otherSecret] = primary.spec.tls?.secrets ? [] : caSecretNames(primary, standby, flags);
  const [toStandby, toPrimary] = [routeTo(second, otherCount, otherLinks), routeTo(first, ownCount, ownLinks)];
  return {
    primary: {
      ...first,
      cluster: primary,
      spec: connectedSpec(primary.spec, { ...toStandby, caSecret: ownSecret }, flags),
      annotations: copiedRecord(spec),
      links: ownLinks,
      linkCount: ownCount,
    },
    standby: {
      ...second,
      cluster: standby,
      spec: connectedSpec(
        spec,
        { ...toPrimary, caSecret: standby?.spec.tls?.secrets ? undefined : otherSecret },
        flags,
      ),
      annotations: copiedRecord(settings.spec),
      links: otherLinks,
      linkCount: otherCount,
    },
    ca: await planCA(first.session, primary, [caTarget(second, otherSecret), caTarget(first, ownSecret)].flat()),
    omitted: settings.omitted.filter(
      (field) => flags.storageClass === undefined || field !== "storage.storageClassName",
    ),
    changed,
    own,
    unchecked,
  };
}

async function readPair(
  first: NamedSite,
  { session, name }: NamedSite,
): Promise<{ readonly primary: EtcdCluster; readonly standby: EtcdCluster | undefined }> {
  const primary = await first.session.cluster(first.name);
  requirePrimary(primary, session.key(name));
  const standby = await session.client.find(clusterKind, session.key(name));
  if (standby) requireStandby(standby, primary);
  else await requireNewStandby(session, name, primary);
  return { primary, standby };
}

function routeTo(
  { session, name }: NamedSite,
  count: number,
  links: readonly StoredService[],
): Omit<Connection, "caSecret"> {
  const hosts = linkHosts(name, count, links).filter((host) => host !== undefined);
  return { partner: session.key(name), hosts: count > 0 && hosts.length === count ? hosts : undefined };
}

function caTarget({ session, name }: NamedSite, secret: string | undefined): readonly CATarget[] {
  return secret === undefined ? [] : [{ session, cluster: name, secret }];
}

async function planCA(session: Session, cluster: EtcdCluster, targets: readonly CATarget[]): Promise<PairPlan["ca"]> {
  if (targets.length === 0) return undefined;
  // A Secret that has another purpose stops the command before its first write.
  const existing = await Promise.all(targets.map(findTarget));
  const data = await sharedCAData({ session, cluster });
  return existing.every((secret) => holdsData(secret, data)) ? undefined : { data, targets };
}
