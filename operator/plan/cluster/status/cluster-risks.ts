import type { EtcdBackupScheduleSpec } from "../../../types/backup/etcd-backup-schedule.ts";
import type { EtcdClusterSpec } from "../../../types/cluster/etcd-cluster-spec.ts";
import type { Risk } from "../../../types/cluster/risks-schema.ts";
import type { Settings } from "../../../types/cluster/settings-schema.ts";
import { quantityValue } from "../../../types/schema/quantity.ts";
import type { EtcdBackupStoreSpec } from "../../../types/store/etcd-backup-store.ts";
import type { LastCopies } from "../last-copies.ts";
import type { ObservedNode } from "../observed-node.ts";

type Quantities = Readonly<Record<string, number | string>>;

/** How a cluster is set up. */
export interface Setup {
  readonly spec: EtcdClusterSpec;
  readonly settings: Settings;
  readonly isAuthEnabled: boolean;
  /** The resources of each member's pod, including those that admission has added. */
  readonly resources: readonly { readonly requests?: Quantities; readonly limits?: Quantities }[];
  /** The nodes that the members' volumes are tied to. */
  readonly volumeNodes: readonly ObservedNode[];
  /** The copies that the PodDisruptionBudget protects from drains. */
  readonly protectedCopies: LastCopies | undefined;
  /** The cluster's schedules that are not suspended and whose store exists. */
  readonly schedules: readonly (EtcdBackupScheduleSpec & { readonly store: EtcdBackupStoreSpec })[];
}

/** With fewer cores, I/O threads gain nothing. */
const MIN_CORES_FOR_IO_THREADS = 4;

/** Each rule returns the risk and its remedy, if it applies. A choice that the spec states is no risk. */
const RULES: Readonly<Record<string, (setup: Setup) => string | false>> = {
  NoBackupSchedule: ({ schedules }) =>
    schedules.length === 0 &&
    "no schedule takes backups: create an EtcdBackupSchedule and its store, or set its spec.suspend to false",
  DrainBlocked: ({ protectedCopies }) => protectedCopies !== undefined && drainMessage(protectedCopies),
  BackupsOnVolume: ({ schedules }) =>
    schedules.length > 0 &&
    schedules.every(({ store }) => store.persistentVolumeClaim) &&
    "the backups are on a PVC, and are lost with this Kubernetes: schedule backups to a bucket",
  NodeConsolidation: ({ spec, volumeNodes }) =>
    volumeNodes.some(({ hasKarpenter }) => hasKarpenter) &&
    spec.podMetadata?.annotations?.["karpenter.sh/do-not-disrupt"] === undefined &&
    'Karpenter may delete a node with its local volume: add karpenter.sh/do-not-disrupt: "true" to spec.podMetadata.annotations',
  FewMembers: ({ spec: { replicas } }) =>
    replicas > 0 && replicas < 3 && "the cluster stops when one member fails: set spec.replicas to 3",
  NoTls: ({ spec, settings }) =>
    settings.tlsMode !== "Required" &&
    spec.tls?.mode !== "Disabled" &&
    "clients need no certificate: change spec.tls.mode to Optional and then to Required",
  NoAuthentication: ({ spec, settings, isAuthEnabled }) =>
    !spec.auth &&
    !isAuthEnabled &&
    settings.tlsMode === "Required" &&
    "every client with a certificate can change all keys: create EtcdUsers, and set spec.auth.enabled to true",
  NoNetworkPolicy: ({ spec, settings }) =>
    !settings.networkPolicy &&
    spec.access?.networkPolicy !== "None" &&
    "every pod can reach the members: set spec.access.clients",
  OpenPorts: ({ spec: { service, access, partner }, settings }) =>
    settings.networkPolicy &&
    (((service?.type ?? "ClusterIP") !== "ClusterIP" && !access?.clients) ||
      (partner !== undefined && !partner.peers)) &&
    "the NetworkPolicy admits every address: list them in spec.access.clients for an exposed Service, and in spec.partner.peers for a partner",
  NoCompaction: ({ settings }) =>
    !settings.autoCompaction &&
    "the history fills the quota unless a client compacts it: set spec.server.autoCompaction.retention to 1h, or to 0s if a client does",
  NoDefragmentation: ({ spec, settings }) =>
    settings.defragment === "Disabled" &&
    spec.maintenance?.defragment === undefined &&
    "nothing frees the space of compacted history: set spec.maintenance.defragment to Automatic",
  SurvivorsUnprotected: ({ spec, settings }) =>
    !settings.protectSurvivors &&
    spec.disruption.protectSurvivors === undefined &&
    "a node drain may evict the last members of a cluster without a quorum: set spec.disruption.protectSurvivors to true",
  LocalVolumes: ({ spec, volumeNodes }) =>
    volumeNodes.length > 0 &&
    spec.replicas >= 3 &&
    spec.autoReplace?.nodeGoneFor === undefined &&
    "a member stays down when the node with its volume is deleted: set spec.autoReplace.nodeGoneFor, such as 10m",
  StrictSpread: ({ spec }) =>
    spec.scheduling.topologySpread?.some(
      ({ whenUnsatisfiable, nodeTaintsPolicy }) => whenUnsatisfiable === "DoNotSchedule" && !nodeTaintsPolicy,
    ) === true &&
    "a lost zone keeps a new member pending: set nodeTaintsPolicy to Honor in spec.scheduling.topologySpread",
  NoRequests: ({ resources }) =>
    resources.some(({ requests }) => !requests?.["cpu"] || !requests["memory"]) &&
    "a busy node starves or evicts the members first: set cpu and memory in spec.resources.requests",
  NoMemoryLimit: ({ resources }) =>
    resources.some(({ limits }) => !limits?.["memory"]) &&
    "each member plans with the memory of its whole node: set spec.resources.limits.memory",
  CpuLimit: ({ resources }) =>
    resources.some(({ limits }) => limits?.["cpu"]) &&
    "a member at its CPU limit sends late heartbeats, which cause elections: remove the limit from spec.resources or the LimitRange",
  UnusedCores: ({ spec, resources }) =>
    spec.server.ioThreads === undefined &&
    resources.some(({ requests }) => (quantityValue(requests?.["cpu"] ?? 0) ?? 0) >= MIN_CORES_FOR_IO_THREADS) &&
    "one thread does nearly all the work of a member: set spec.server.ioThreads to 2",
  BackupsUnencrypted: ({ schedules }) =>
    schedules.some(({ store }) => !store.encryption) &&
    "access to the store is access to all data: set spec.encryption in the EtcdBackupStore",
  NoArchive: ({ schedules }) =>
    schedules.length > 0 &&
    !schedules.some(({ archive }) => archive) &&
    "a restore loses every write since the last backup: set spec.archive in the EtcdBackupSchedule",
  NoRehearsal: ({ schedules }) =>
    schedules.length > 0 &&
    !schedules.some(({ rehearsal }) => rehearsal) &&
    "nothing proves that the backups can be restored: set spec.rehearsal in the EtcdBackupSchedule",
  NoRetention: ({ schedules }) =>
    schedules.some(({ retention }) => !retention) &&
    "the backups fill their store: set spec.retention in the EtcdBackupSchedule",
};

/** Lists the ways in which a cluster's setup is unfit for production, the worst first. */
export function clusterRisks(setup: Setup): readonly Risk[] {
  return Object.entries(RULES).flatMap(([reason, rule]) => {
    const message = rule(setup);
    return message === false ? [] : [{ reason, message }];
  });
}

function drainMessage({ blockedNodes, pods }: LastCopies): string | false {
  if (blockedNodes.length === 0) return false;
  const move = "run members on other nodes, with a spec.replicas of 3";
  const stop = `if the volumes outlast the drain, run "kubectl delete pod ${pods.map(({ name }) => name).join(" ")}" during it`;
  return `a drain of ${blockedNodes.join(" or ")} waits, because the data may be lost with the node: ${move}; ${stop}; to allow every drain, set spec.disruption.podDisruptionBudget to None`;
}
