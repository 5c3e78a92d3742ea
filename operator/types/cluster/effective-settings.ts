import { NO_COMPACTION } from "../cluster-spec/server-schema.ts";
import type { EtcdClusterSpec } from "./etcd-cluster-spec.ts";
import type { EtcdClusterStatus } from "./etcd-cluster-status.ts";
import type { EtcdCluster } from "./etcd-cluster.ts";
import { wasBootstrapped } from "./incarnation.ts";
import { isAwaitingPartner } from "./partner-state.ts";
import type { Settings } from "./settings-schema.ts";
import { admittedRequests, type LimitRule } from "../limit-range.ts";
import { durationMs } from "../schema/duration.ts";

/** What applies where a cluster's spec is silent. */
export interface Defaults extends Omit<Settings, "autoCompaction" | "requests"> {
  /** A duration, a number of revisions, or `NO_COMPACTION`. */
  readonly retention: string;
  readonly hasRequests: boolean;
}

/** The defaults that one source knows. */
export type KnownDefaults = { readonly [Name in keyof Defaults]?: Defaults[Name] | undefined };

/** What a cluster's surroundings show about its settings. Without it, the status alone decides. */
export interface SettingsEvidence {
  /** What the pod template and the NetworkPolicy have now. */
  readonly applied?: KnownDefaults;
  readonly hasTemplate?: boolean;
  /** What the volumes of a deleted cluster record. */
  readonly adopted?: KnownDefaults;
  /** What the members of the primary run with. */
  readonly primary?: KnownDefaults;
  /** The rules of the namespace's LimitRanges. */
  readonly limitRules?: readonly LimitRule[];
}

/** The settings to apply, and the defaults that went into them. */
export interface EffectiveSettings {
  readonly settings: Settings;
  readonly defaults: Defaults;
}

/** An idle member needs about a third of this memory. */
const DEFAULT_REQUESTS = { cpu: "100m", memory: "256Mi" };

const NEW: Defaults = {
  compatibility: "v3.7",
  retention: "1h",
  hasRequests: true,
  tlsMode: "Required",
  networkPolicy: true,
  defragment: "Automatic",
  protectSurvivors: true,
};

/** A cluster with data gets nothing that its status does not record, because its clients may rely on the absence. */
const STORED: Defaults = {
  compatibility: "v3.6",
  retention: NO_COMPACTION,
  hasRequests: false,
  tlsMode: "Disabled",
  networkPolicy: false,
  defragment: "Disabled",
  protectSurvivors: false,
};

/**
 * Decides a cluster's settings. For each, the first source that knows it wins: the spec, the objects that exist, the
 * status, the primary or the adopted volumes, and last the defaults for the cluster's origin.
 *
 * Until the cluster has data, its defaults can still change. From then on the status keeps them.
 */
export function effectiveSettings(cluster: EtcdCluster, evidence: SettingsEvidence = {}): EffectiveSettings {
  const sources = [...originSources(cluster, evidence), evidence.applied];
  const known = sources.flatMap((source) => Object.entries(source ?? {})).filter(([, value]) => value !== undefined);
  const defaults: Defaults = { ...STORED, ...Object.fromEntries(known) };
  const { server, tls, access, maintenance, disruption, resources } = cluster.spec;
  const autoCompaction = server.autoCompaction ?? compactionWith(defaults.retention);
  const requests = requestsWith(
    resources,
    defaults.hasRequests ? admittedRequests(DEFAULT_REQUESTS, evidence.limitRules) : {},
  );
  const settings = {
    compatibility: server.compatibility ?? defaults.compatibility,
    ...(autoCompaction && { autoCompaction }),
    ...(Object.keys(requests).length > 0 && { requests }),
    tlsMode: tls?.mode ?? defaults.tlsMode,
    networkPolicy: access?.networkPolicy !== "None" && (defaults.networkPolicy || access?.clients !== undefined),
    defragment: maintenance?.defragment ?? defaults.defragment,
    protectSurvivors: disruption.protectSurvivors ?? defaults.protectSurvivors,
  };
  return { settings, defaults };
}

/** Returns the sources that depend on where the cluster's data comes from, the weakest first. */
function originSources(
  cluster: EtcdCluster,
  { adopted, primary, hasTemplate }: SettingsEvidence,
): readonly (KnownDefaults | undefined)[] {
  const { spec, status = {} } = cluster;
  if (wasBootstrapped(cluster)) return [recordedDefaults(status)];
  if (spec.bootstrap?.adopt !== undefined) {
    // Without a record, the former cluster's clients might not use TLS. With authentication, they have certificates.
    const tlsMode = spec.auth?.enabled === true ? "Required" : "Optional";
    return [{ ...NEW, tlsMode, retention: NO_COMPACTION, hasRequests: false, defragment: "Disabled" }, adopted];
  }
  const { retention, requests } = status.defaults ?? {};
  // Clients may already have a plaintext address.
  const isPlaintext = status.endpoints !== undefined && (status.tls?.mode ?? "Disabled") === "Disabled";
  return [
    NEW,
    isPlaintext ? { tlsMode: "Disabled" } : undefined,
    // The members of a deleted cluster may still serve, and wait for their adoption.
    { networkPolicy: adopted?.networkPolicy },
    // The history of an etcd is not Kvorum's to delete.
    spec.bootstrap?.takeOver && { compatibility: "v3.6", retention: NO_COMPACTION },
    // Pods may already run with the defaults of an earlier release.
    hasTemplate ? { retention: retention ?? NO_COMPACTION, hasRequests: requests ?? false } : undefined,
    // A standby compacts its primary's history after a switchover.
    isAwaitingPartner(cluster) ? { retention: primary?.retention ?? retention } : undefined,
  ];
}

function recordedDefaults(status: EtcdClusterStatus): KnownDefaults {
  return {
    compatibility: status.etcdVersion?.startsWith("3.7.") === true ? "v3.7" : undefined,
    retention: status.defaults?.retention,
    hasRequests: status.defaults?.requests,
    tlsMode: status.tls?.mode,
    networkPolicy: status.restricted,
    defragment: status.maintenance?.defragment,
    protectSurvivors: status.protectSurvivors,
  };
}

/** Returns the fields of the status that show the settings, and those from which `recordedDefaults` reads. */
export function settingsStatus({ settings, defaults }: EffectiveSettings): EtcdClusterStatus {
  return {
    settings,
    defaults: { retention: defaults.retention, requests: defaults.hasRequests },
    maintenance: { defragment: settings.defragment },
    restricted: defaults.networkPolicy,
    protectSurvivors: defaults.protectSurvivors,
  };
}

/** Checks whether the members compact the history on their own. */
export function compacts({ autoCompaction }: Settings): boolean {
  return autoCompaction !== undefined && durationMs(autoCompaction.retention) !== 0;
}

function compactionWith(retention: string): Settings["autoCompaction"] {
  if (retention === NO_COMPACTION) return undefined;
  return { mode: /^\d+$/.test(retention) ? "Revision" : "Periodic", retention };
}

/** A limit implies a request of the same size. */
function requestsWith(
  resources: EtcdClusterSpec["resources"],
  defaults: Readonly<Record<string, string>>,
): Readonly<Record<string, string>> {
  const unset = Object.entries(defaults).filter(([name]) => resources?.limits?.[name] === undefined);
  const requests = [...unset, ...Object.entries(resources?.requests ?? {})];
  return Object.fromEntries(requests.map(([name, quantity]) => [name, String(quantity)]));
}

/**
 * Returns a spec that gives a new cluster the settings of this one, whatever the new cluster's defaults are. Default
 * requests are left out, because they depend on the namespace.
 */
export function withEffectiveSettings(cluster: EtcdCluster): EtcdClusterSpec {
  const { spec } = cluster;
  const { settings } = effectiveSettings(cluster);
  const { compatibility, autoCompaction = { mode: "Periodic", retention: NO_COMPACTION } } = settings;
  return {
    ...spec,
    server: { ...spec.server, compatibility, autoCompaction },
    tls: { ...spec.tls, mode: settings.tlsMode },
    access: { ...spec.access, networkPolicy: settings.networkPolicy ? "Auto" : "None" },
    maintenance: { defragment: settings.defragment },
    disruption: { ...spec.disruption, protectSurvivors: settings.protectSurvivors },
  };
}
