import { isIP } from "node:net";
import { withEffectiveSettings } from "../../types/cluster/effective-settings.ts";
import { ETCD_CLUSTER_SPEC, type EtcdClusterSpec } from "../../types/cluster/etcd-cluster-spec.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { ANNOTATIONS, type ClusterAddress } from "../../types/names.ts";
import { fillDefaults } from "../../types/schema/schema-defaults.ts";
import { PluginError } from "../plugin-error.ts";
import { mergeSettings, sortedKeys, withoutSettings, type MergedSettings } from "./merge-settings.ts";
import { largerSize, SITE_FIELDS, type StandbySettings } from "./standby-settings.ts";

/** The value of `--peers` that admits every address. */
export const ANY_PEER = "any";

/** The flags that decide about the specs. */
export interface SpecFlags {
  /** Ranges, or only `ANY_PEER`. */
  readonly peers?: readonly string[];
  readonly storageClass?: string;
}

/** How a site finds and trusts the other. */
export interface Connection {
  readonly partner: ClusterAddress;
  /** The hosts of the partner's load balancers, if all exist. */
  readonly hosts: readonly string[] | undefined;
  /** The Secret with the shared CA, unless the sites use their owner's certificates. */
  readonly caSecret: string | undefined;
}

/** Returns the settings of a new standby, or those of an existing one with the primary's changes. */
export function standbySpec(
  primary: EtcdCluster,
  existing: EtcdCluster | undefined,
  { spec: wanted, omitted }: StandbySettings,
  { storageClass }: SpecFlags,
): MergedSettings {
  if (!existing) {
    const storage = { ...wanted.storage, ...(storageClass !== undefined && { storageClassName: storageClass }) };
    const { secrets } = primary.spec.tls ?? {};
    return { spec: { ...wanted, storage, tls: { ...wanted.tls, ...(secrets && { secrets }) } }, changed: [], own: [] };
  }
  // The record has the partner's defaults written out, and a former primary's spec does not.
  const hasRecord = existing.metadata.annotations?.[ANNOTATIONS.partnerSettings] !== undefined;
  const current = hasRecord ? withEffectiveSettings(existing) : existing.spec;
  // Volumes neither shrink nor change their class, and the standby needs at least the primary's quota.
  const fixed = [...omitted, ...SITE_FIELDS, "storage.size", "storage.storageClassName"];
  const { spec, changed, own } = mergeSettings({ last: lastCopied(existing), wanted, current }, fixed);
  const size = largerSize(current.storage.size, wanted.storage.size);
  return {
    spec: { ...spec, storage: { ...spec.storage, size } },
    changed: size === current.storage.size ? changed : [...changed, "storage.size"],
    own,
  };
}

/** Adds the partner and the CA to a site's spec. Throws if that would open ports that the spec restricts, unasked. */
export function connectedSpec(spec: EtcdClusterSpec, connection: Connection, { peers }: SpecFlags): EtcdClusterSpec {
  const { partner, hosts, caSecret } = connection;
  if (!peers && !spec.partner && spec.access?.clients && spec.access.networkPolicy !== "None")
    throw new PluginError(
      `spec.access.clients restricts the client port, and a partner would open it and the peer port to every address: pass --peers with the ranges from which each site reaches the other, or --peers ${ANY_PEER}`,
    );
  const { peers: currentPeers, ...currentPartner } = spec.partner ?? {};
  const admitted = peers?.includes(ANY_PEER)
    ? undefined
    : (peers?.map((cidr) => ({ ipBlock: { cidr } })) ?? currentPeers);
  const { issuerRef: _issuer, ...tls } = spec.tls ?? {};
  return {
    ...spec,
    tls: { ...tls, mode: "Required", ...(caSecret !== undefined && { authoritySecretRef: { name: caSecret } }) },
    partner: {
      ...currentPartner,
      name: partner.name,
      namespace: partner.namespace,
      ...(hosts && { hosts: mergeHosts(spec.partner?.hosts ?? [], hosts) }),
      ...(admitted && { peers: admitted }),
    },
  };
}

/** Returns the annotation that tells the next run which of a site's settings have come from its partner. */
export function copiedRecord(partnerSettings: EtcdClusterSpec): Readonly<Record<string, string>> {
  const settings = withoutSettings(partnerSettings, [...SITE_FIELDS, "limits", "audit"]);
  return { [ANNOTATIONS.partnerSettings]: JSON.stringify(settings, sortedKeys) };
}

/** Without a record, every setting that differs from its default is the site's own. */
function lastCopied({ metadata }: EtcdCluster): unknown {
  try {
    return fillDefaults(ETCD_CLUSTER_SPEC, JSON.parse(metadata.annotations?.[ANNOTATIONS.partnerSettings] ?? "{}"));
  } catch {
    return fillDefaults(ETCD_CLUSTER_SPEC, {});
  }
}

/** A DNS name that stands for a load balancer's address stays, and so do the hosts of further pods. */
function mergeHosts(current: readonly string[], assigned: readonly string[]): readonly string[] {
  const merged = assigned.map((host, ordinal) => {
    const own = current[ordinal] ?? host;
    return isIP(own) === 0 && isIP(host) !== 0 ? own : host;
  });
  return [...merged, ...current.slice(merged.length)];
}
