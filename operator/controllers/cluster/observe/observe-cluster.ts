import type { MemberClient } from "../../../etcd/endpoint-clients.ts";
import { memberContainerStatus } from "../../../kube/member-container-status.ts";
import type { NodeReader } from "../../../kube/node-reader.ts";
import type { Cluster, ClusterObject, RecordedState, Observation, Pod } from "../../../plan/cluster/observation.ts";
import type { Operation } from "../../../plan/cluster/operation.ts";
import { readyPodsToKeep, readyPodsToKeepForDamage } from "../../../plan/cluster/disruption.ts";
import { lastCopies, type LastCopies } from "../../../plan/cluster/last-copies.ts";
import { refusalKey } from "../../../plan/cluster/refusal-backoff.ts";
import type { QuorateObservation } from "../../../plan/cluster/quorum.ts";
import type { Refusal } from "../../../plan/cluster/refusal.ts";
import type { Step } from "../../../plan/cluster/step.ts";
import type { TemplateChange } from "../../../resources/workload/template-change.ts";
import type { DesiredObject } from "../../../resources/cluster-objects.ts";
import { findCondition } from "../../../types/condition.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { isAwaitingPartner } from "../../../types/cluster/partner-state.ts";
import { FINALIZERS } from "../../../types/names.ts";
import { durationMs } from "../../../types/schema/duration.ts";
import { adoptedRecord } from "../claim-records.ts";
import { clusterClients, clusterPeers } from "../cluster-clients.ts";
import {
  memberOrdinals,
  observedPod,
  observedStatefulSet,
  type ClusterObjects,
  type StoredPod,
} from "../cluster-objects.ts";
import { observeOwnedObject } from "../owned-objects.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { observePinnedImage } from "../../image-format.ts";
import { orphanedObjects } from "./orphaned-objects.ts";
import { probePod, readMembers, type ProbeDependencies, type ProbeResult } from "./probe-members.ts";
import { observeAuth, withAuth, type AuthState } from "./observe-auth.ts";
import { observeClusterDeletion } from "./observe-deletion.ts";
import { observeSeedRestore } from "./observe-seed-restore.ts";
import { observeClaims } from "./observe-claims.ts";
import { claimTemplateState, renewalSettings } from "./observe-storage.ts";
import { observeTakeOver, sourceClient } from "../takeover/observe-takeover.ts";
import { observeTemplate, observeUpgrade } from "./observe-upgrade.ts";
import { objectsWithSecrets, type ObjectsWithSecrets } from "../../tls/observe-member-secrets.ts";
import { observeLimits, withoutUncheckedLimits } from "./observe-limits.ts";
import { withDryRuns } from "./with-dry-runs.ts";
import { withMountFailures } from "./with-mount-failures.ts";
import { withNodes } from "./with-nodes.ts";
import { observeExternalAddresses } from "./observe-external-addresses.ts";
import { observePolicy } from "./observe-policy.ts";
import { observedTls } from "../../tls/observe-tls.ts";
import { podCreationProblem } from "./pod-creation-problem.ts";
import type { ExpiringCache } from "../../../kube/expiring-cache.ts";
import type { IdentityProber } from "../identity-prober.ts";
import type { ProgressTracker } from "../progress-tracker.ts";
import type { RefusalTracker } from "../refusal-tracker.ts";
import type { SinceTracker } from "../since-tracker.ts";
import { desiredObjects } from "../desired-objects.ts";
import { observePartner } from "./observe-partner.ts";
import { observeReplacement } from "./observe-replacement.ts";
import { observeSettings } from "./observe-settings.ts";
import { compacts } from "../../../types/cluster/effective-settings.ts";
import { primaryDefaults } from "../../../plan/cluster/partner/primary-defaults.ts";
import { memberImage } from "../../../resources/pod/member-image.ts";

/** An observation, together with the Kubernetes objects that it was built from. */
export interface Observed {
  readonly observation: Observation;
  readonly objects: ObjectsWithSecrets;
  readonly probes: readonly PodProbe[];
  /** The copies that the PodDisruptionBudget protects from drains. */
  readonly protectedCopies: LastCopies | undefined;
  /** The desired state of the cluster's objects. */
  readonly desiredResources: readonly DesiredObject[];
  /**
   * During a takeover of an existing etcd, returns a client for a member of that etcd, if changes should be sent there
   * instead of to this cluster's pods. For a standby, returns a client of the primary.
   */
  readonly preferredClient?: () => MemberClient | undefined;
}

/**
 * The state that this operator process keeps in memory from earlier reconciles, because no other source can provide it.
 */
export interface ObserverTrackers {
  readonly refusals: RefusalTracker;
  /** The UIDs of the pods that do not respond although their containers run. */
  readonly unresponsive: SinceTracker<string>;
  /** The StatefulSet's ordinals that have no pod. */
  readonly missing: SinceTracker<number>;
  readonly progress: ProgressTracker;
  readonly authentication: ExpiringCache<AuthState>;
  readonly nodes: NodeReader;
  readonly prober: IdentityProber;
}

/**
 * Collects the state from which `plan` chooses the next step. It reads the cluster's Kubernetes objects from the
 * informer caches, and queries every member directly.
 */
export async function observeCluster(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { refusals: tracker, authentication, nodes, prober, missing, ...podTrackers }: ObserverTrackers,
): Promise<Observed> {
  const objects = objectsWithSecrets(dependencies, cluster);
  const recorded = recordedState(cluster, objects);
  const clients = clusterClients(dependencies, cluster);
  const probedMs = dependencies.clock.unixMs();
  const probes = await probePods(dependencies, cluster, objects, { members: clients, prober });
  const listMembers = () => readMembers(clients, cluster.metadata, probes, recorded.clusterId);
  const own = { probes, probedMs, listMembers, members: await listMembers() };
  const takeover = await observeTakeOver(dependencies, cluster, objects, own.members);
  const observedPartner = await observePartner({ ...dependencies, prober }, cluster, { ...own, objects });
  const { members } = takeover ?? observedPartner ?? own;
  const auth = await observeAuth({ ...dependencies, clients, cache: authentication }, cluster, objects, probes);
  const deletion = await observeClusterDeletion(dependencies, cluster, objects);
  const seedRestore = await observeSeedRestore(dependencies, cluster);
  const replacing = observeReplacement(dependencies, cluster, objects);
  const changeFor = (desired: EtcdCluster): TemplateChange | undefined =>
    objects.statefulSet && observeTemplate(dependencies, withAuth(desired, auth), objects.statefulSet, objects);
  const change = changeFor(cluster);
  const problem = await podCreationProblem(dependencies, cluster.metadata.uid, objects, missing);
  const statefulSet = observedStatefulSet(objects.statefulSet, cluster, objects.secrets.firstOrdinalWithoutCertificate);
  const nowMs = dependencies.clock.unixMs();
  const pods = observedPods(cluster, objects, probes, podTrackers, nowMs);
  const externalAddresses = observeExternalAddresses(dependencies, cluster, objects);
  const tls = observedTls(dependencies, cluster, objects);
  const safeCluster = withoutUncheckedLimits(cluster, objects, change, { pods, members, problem });
  const templateChange = safeCluster === cluster ? change : changeFor(safeCluster);
  const { policy, policyConfig } = observePolicy(dependencies, cluster, objects);
  const settings = { ...clusterSettings(cluster, objects), ...observePinnedImage(dependencies, cluster, probes) };
  const observation: Observation = {
    nowMs,
    cluster: { ...settings, outside: externalAddresses, tls, ...(auth && { auth }), ...(deletion && { deletion }) },
    recorded,
    statefulSet: statefulSet && {
      ...statefulSet,
      ...claimTemplateState(cluster, objects),
      ...observeLimits(cluster, objects, pods, change, memberImage(cluster.spec, dependencies.platform)),
      ...(problem !== undefined && { problem }),
    },
    pods,
    claims: await observeClaims(dependencies, cluster, objects),
    members,
    ...(seedRestore && { seedRestore }),
    ...replacing,
    ...(takeover && { takeOver: takeover.takeOver }),
    ...(observedPartner && { partner: observedPartner.partner }),
    ...(policy && { policy }),
    objects: [],
    orphanedObjects: orphanedObjects(dependencies, cluster).map(({ label }) => label),
    refusals: [],
    ...(change?.cause === "Operator" && { upgrade: observeUpgrade(dependencies, cluster) }),
  };
  const located = await withNodes(nodes, objects, await withMountFailures(dependencies.client, objects, observation));
  // The budget depends on where the volumes are, so the objects and their refusals come last.
  const protectedCopies = allowsLossByDrain(cluster) ? undefined : lastCopies(located);
  const minAvailable = members && budgetMinimum(cluster, objects, { pods, members, recorded });
  const inputs = { externalAddresses, tlsMode: tls.mode, minAvailable, protectedCopies, policyConfig, pods, members };
  const desiredResources = desiredObjects(dependencies, safeCluster, objects, { ...inputs, templateChange });
  const { layout } = objects.secrets;
  const states = desiredResources.map((desired) => observeOwnedObject(dependencies, cluster, desired, layout));
  const refusals = tracker.current(cluster, nowMs, (key) => isRefusalObsolete(states, key));
  const checked = await withDryRuns(dependencies.client, cluster, objects, { ...located, objects: states, refusals });
  const preferredClient = () => (takeover ? sourceClient(takeover, pods) : observedPartner?.primaryClient);
  const effective =
    isAwaitingPartner(cluster) && observeSettings(dependencies, cluster, objects, primaryDefaults(checked));
  const details = { probes, protectedCopies, desiredResources, preferredClient };
  return { observation: checked, objects: { ...objects, ...effective }, ...details };
}

/** Only the spec gives up the last copies. A stored cluster's default for `protectSurvivors` does not. */
function allowsLossByDrain({ spec: { disruption } }: EtcdCluster): boolean {
  return disruption.podDisruptionBudget === "None" || disruption.protectSurvivors === false;
}

function probePods(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { pods }: ClusterObjects,
  access: Pick<ProbeDependencies, "members" | "prober">,
): Promise<PodProbe[]> {
  const probeDependencies = { ...dependencies, requestPeer: clusterPeers(dependencies, cluster), ...access };
  return Promise.all(
    pods.map(async ({ ordinal, pod }) => ({ ordinal, pod, ...(await probePod(probeDependencies, pod)) })),
  );
}

function clusterSettings(cluster: EtcdCluster, objects: ObjectsWithSecrets): Omit<Cluster, "tls"> {
  const { name, uid, generation = 0, finalizers = [] } = cluster.metadata;
  const { replicas, paused, bootstrap, autoReplace, ignoreSuccessor, storage } = cluster.spec;
  const nodeGoneForMs = durationMs(autoReplace?.nodeGoneFor ?? "");
  return {
    name,
    uid,
    generation,
    desired: replicas,
    paused,
    hasFinalizer: finalizers.includes(FINALIZERS.cluster),
    defragment: objects.settings.defragment,
    hasAutoCompaction: compacts(objects.settings),
    ...(storage.autoGrow && { autoGrowLimit: String(storage.autoGrow.limit) }),
    ...renewalSettings(cluster, objects),
    ...(nodeGoneForMs !== undefined && { nodeGoneForMs }),
    ...(autoReplace?.damagedData === true && { replacesDamaged: true }),
    ...(bootstrap?.adopt !== undefined && { adopt: bootstrap.adopt }),
    ...(ignoreSuccessor !== undefined && { ignoredSuccessor: ignoreSuccessor }),
  };
}

/** A pod and the result of probing its process. */
interface PodProbe extends ProbeResult {
  readonly ordinal: number;
  readonly pod: StoredPod;
}

/** Combines each pod with its probe, and with what the trackers remember of it. */
export function observedPods(
  cluster: EtcdCluster,
  { statefulSet }: ClusterObjects,
  probes: readonly PodProbe[],
  { unresponsive, progress }: Pick<ObserverTrackers, "unresponsive" | "progress">,
  nowMs: number,
): readonly Pod[] {
  const silent = probes
    .filter(({ pod, process }) => process.kind === "Unreachable" && memberContainerStatus(pod.status)?.state?.running)
    .map(({ pod }) => pod.metadata.uid);
  const unresponsiveSince = unresponsive.update(cluster.metadata.uid, silent, nowMs);
  const reports = new Map(
    probes.map(({ pod, process }) => [pod.metadata.uid, "progress" in process ? process.progress : undefined]),
  );
  const working = probes
    .filter(({ pod }) => cluster.status?.members?.some((row) => row.name === pod.metadata.name && row.progress))
    .map(({ pod }) => pod.metadata.uid);
  const progressRecords = progress.update(cluster.metadata.uid, reports, nowMs, working);
  return probes.map(({ ordinal, pod, process }) => {
    const progressRecord = progressRecords.get(pod.metadata.uid);
    const unresponsiveSinceMs = unresponsiveSince.get(pod.metadata.uid);
    const podObject = observedPod(ordinal, pod, cluster, statefulSet);
    return {
      ...podObject,
      ...(unresponsiveSinceMs !== undefined && { unresponsiveSinceMs }),
      ...(progressRecord && { lastProgressMs: progressRecord.atMs }),
      process,
    };
  });
}

/**
 * Checks whether a refused write is obsolete because its object is in the desired state, for example after the spec
 * change was reverted.
 */
function isRefusalObsolete(objects: readonly ClusterObject[], refusedKey: Refusal["key"]): boolean {
  return objects.some(({ kind, name, state }) => {
    return state === "AsWanted" && refusalKey({ kind: "ApplyObject", object: kind, name }) === refusedKey;
  });
}

function recordedState(cluster: EtcdCluster, objects: ClusterObjects): RecordedState {
  const { status } = cluster;
  const autoGrowSize = status?.autoGrowSize ?? adoptedRecord(cluster, objects).autoGrowSize;
  const { clusterID, operation, quorumLostAt, oldCopyUID, highestRevision, voters, learners, members } = status ?? {};
  const ready = findCondition(status?.conditions, "Ready");
  return {
    ...(clusterID !== undefined && { clusterId: clusterID }),
    ...(operation && { operation: parseOperation(operation) }),
    ...(quorumLostAt !== undefined && { quorumLostAt }),
    ...(oldCopyUID !== undefined && { oldCopyUid: oldCopyUID }),
    ...(highestRevision !== undefined && { highestRevision }),
    ...(voters !== undefined && { voters }),
    ...(learners !== undefined && { learners }),
    ...(members && { members }),
    ...(ready?.status === "False" && { unreadySinceMs: Date.parse(ready.lastTransitionTime) }),
    ...(autoGrowSize !== undefined && { autoGrowSize }),
  };
}

function parseOperation(stored: NonNullable<NonNullable<EtcdCluster["status"]>["operation"]>): Operation {
  const { type, phase, target, memberID, podUid, startedAt, attempt } = stored;
  return {
    type,
    phase: phase as Step["kind"],
    target,
    startedMs: Date.parse(startedAt),
    attempt,
    ...(memberID !== undefined && { memberId: memberID }),
    ...(podUid !== undefined && { podUid }),
  };
}

/** Computes `minAvailable` of the PodDisruptionBudget. */
function budgetMinimum(
  cluster: EtcdCluster,
  objects: ObjectsWithSecrets,
  { pods, members, recorded: { operation } }: Pick<QuorateObservation, "pods" | "members" | "recorded">,
): number {
  const { protectSurvivors } = objects.settings;
  const limit = memberOrdinals(cluster, objects);
  const forQuorum = readyPodsToKeep(pods, members, cluster.spec.replicas, operation?.type === "Renew", limit);
  return Math.max(forQuorum, protectSurvivors ? readyPodsToKeepForDamage(pods, operation) : 0);
}
