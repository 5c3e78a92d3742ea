import { isIP } from "node:net";
import { priorityClassKind, secretKind, storageClassKind } from "../../kube/kinds.ts";
import { backupStoreKind } from "../../kube/kvorum-kinds.ts";
import type { ResourceKind } from "../../kube/resource-kind.ts";
import { quotaBytes } from "../../resources/pod/server-arguments.ts";
import { desiredVolumeSize, grownQuotaBytes } from "../../resources/storage/volume-size.ts";
import { ETCD_CLUSTER_SPEC, type EtcdClusterSpec } from "../../types/cluster/etcd-cluster-spec.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { quantityValue } from "../../types/schema/quantity.ts";
import { fillDefaults } from "../../types/schema/schema-defaults.ts";
import { portableSettings, type Destination } from "../portable-settings.ts";
import { withoutSettings } from "./merge-settings.ts";
import { unmetConstraints, type Placement } from "./portable-scheduling.ts";

/** The fields that are no settings: they concern one site's data, its role or the source of its certificates. */
export const SITE_FIELDS: readonly string[] = [
  "bootstrap",
  "recovery",
  "ignoreSuccessor",
  "paused",
  "partner",
  "storage.generation",
  "tls.authoritySecretRef",
  "tls.issuerRef",
  "tls.secrets",
];

/** What is known of the standby's Kubernetes. It has no `placement` if its nodes cannot be read. */
export interface StandbySite extends Destination {
  readonly placement: Placement | undefined;
}

/** The primary's settings that suit the standby's site. */
export interface StandbySettings {
  readonly spec: EtcdClusterSpec;
  readonly omitted: readonly string[];
}

/** Returns the primary's settings without those that belong to its site. One stays if the other site has what it names. */
export function standbySettings(primary: EtcdCluster, site: StandbySite): StandbySettings {
  const { cluster, omitted: unportable } = portableSettings(primary, site);
  const { spec } = cluster;
  const names = spec.tls?.names ?? [];
  // A DNS name can move to the standby after a failover, and an address cannot.
  const dnsNames = names.filter((name) => isIP(name) === 0);
  const omitted = [
    ...missingObjects(spec, site),
    ...(site.placement ? unmetConstraints(spec, site.placement) : []),
    // One cloud's annotations could make the other's load balancer public, or take over the primary's DNS name.
    ...((spec.service?.type ?? "ClusterIP") !== "ClusterIP" || spec.service?.annotations ? ["service"] : []),
  ];
  const tls = { mode: "Required", ...(dnsNames.length > 0 && { names: dnsNames }) };
  const settings = withoutSettings({ ...spec, ...volumeSettings(cluster), tls }, [...omitted, ...SITE_FIELDS]);
  return {
    spec: fillDefaults(ETCD_CLUSTER_SPEC, settings) as EtcdClusterSpec,
    omitted: [
      ...omitted,
      ...unportable,
      ...names.filter((name) => !dnsNames.includes(name)).map((name) => `tls.names ${name}`),
      ...(spec.tls?.issuerRef ? ["tls.issuerRef"] : []),
      ...(["bootstrap", "recovery", "ignoreSuccessor"] as const).filter((field) => spec[field] !== undefined),
    ],
  };
}

/** Returns the larger of two sizes, or the first if they are equal. */
export function largerSize(first: string | number, second: string | number = 0): string | number {
  return (quantityValue(second) ?? 0) > (quantityValue(first) ?? 0) ? second : first;
}

function missingObjects(spec: EtcdClusterSpec, { has }: Destination): readonly string[] {
  const { storage, scheduling, image, finalBackup, deletionPolicy } = spec;
  const lacks = (kind: ResourceKind, name = ""): boolean => name !== "" && !has({ kind, name });
  const lacksStore = lacks(backupStoreKind, finalBackup?.storeRef.name);
  return [
    ...(lacks(storageClassKind, storage.storageClassName) ? ["storage.storageClassName"] : []),
    ...(lacks(priorityClassKind, scheduling.priorityClassName) ? ["scheduling.priorityClassName"] : []),
    ...(image.pullSecrets ?? []).flatMap(({ name }) => (lacks(secretKind, name) ? [`image.pullSecrets ${name}`] : [])),
    ...(lacksStore ? ["finalBackup"] : []),
    ...(lacksStore && deletionPolicy === "SnapshotThenDelete" ? ["deletionPolicy"] : []),
  ];
}

/** A default quota follows from the actual volumes, which may have outgrown the spec. The standby needs the same. */
function volumeSettings(primary: EtcdCluster): Pick<EtcdClusterSpec, "storage" | "server"> {
  const { storage, server } = primary.spec;
  const size = largerSize(desiredVolumeSize(primary), primary.status?.volumeSize);
  const settings = { storage: { ...storage, size }, server };
  const grownBytes = storage.autoGrow ? undefined : grownQuotaBytes(primary, quantityValue(size) ?? 0);
  if (grownBytes === undefined || grownBytes <= quotaBytes(settings)) return settings;
  return { ...settings, server: { ...server, quotaBackendBytes: grownBytes } };
}
