import type { MemberClients } from "../../../etcd/endpoint-clients.ts";
import type { Cluster, ClusterObject, Latched, Observation, Pod, Process } from "../../../plan/cluster/observation.ts";
import type { Operation } from "../../../plan/cluster/operation.ts";
import { readyPodsToKeep } from "../../../plan/cluster/disruption.ts";
import { refusalKey } from "../../../plan/cluster/refusal-backoff.ts";
import type { Refusal } from "../../../plan/cluster/refusal.ts";
import type { Step } from "../../../plan/cluster/step.ts";
import type { TemplateChange } from "../../../resources/template-change.ts";
import type { WantedPart } from "../../../resources/wanted-objects.ts";
import { findCondition } from "../../../types/condition.ts";
import type { EtcdCluster } from "../../../types/etcd-cluster.ts";
import { FINALIZERS } from "../../../types/names.ts";
import { seedSnapshot } from "../../../types/seed-snapshot.ts";
import { adoptedRecord } from "../claim-records.ts";
import { clusterClients, clusterPeers } from "../cluster-clients.ts";
import { observedPod, observedStatefulSet, type ClusterObjects, type StoredPod } from "../cluster-objects.ts";
import { observeOwnedObject } from "../owned-objects.ts";
import type { ControllerWorld } from "../../controller-world.ts";
import { isRestricted } from "../is-restricted.ts";
import { orphanedObjects } from "./orphaned-objects.ts";
import { probePod, readMembers } from "./probe-members.ts";
import { observeAuth, withAuth, type AuthAnswer } from "./observe-auth.ts";
import { observeClusterDeletion } from "./observe-deletion.ts";
import { observeSeedRestore } from "./observe-seed-restore.ts";
import { spaceSettings } from "./observe-space.ts";
import { observeClaims } from "./observe-claims.ts";
import { claimTemplateState, renewalSettings } from "./observe-storage.ts";
import { observeTakeOver, sourceClient } from "./observe-takeover.ts";
import { observeTemplate, observeUpgrade } from "./observe-upgrade.ts";
import { objectsWithSecrets, type ObjectsWithSecrets } from "../../tls/observe-member-secrets.ts";
import { observeLimits, withoutUncheckedLimits } from "./observe-limits.ts";
import { withDryRuns } from "./with-dry-runs.ts";
import { observeOutside } from "./observe-outside.ts";
import { observeRecovery } from "./observe-recovery.ts";
import { observeReplacement } from "./observe-replacement.ts";
import { observedTls } from "../../tls/observe-tls.ts";
import { podCreationTrouble } from "./pod-creation-trouble.ts";
import type { RecentAnswers } from "../../recent-answers.ts";
import type { ProgressMemory } from "../progress-memory.ts";
import type { RefusalMemory } from "../refusal-memory.ts";
import type { SilenceMemory } from "../silence-memory.ts";
import { desiredObjects } from "../desired-objects.ts";

/** An observation, together with the Kubernetes objects that it was built from. */
export interface Observed {
  readonly observation: Observation;
  readonly objects: ObjectsWithSecrets;
  /** The desired state of the cluster's objects. */
  readonly parts: readonly WantedPart[];
  /** Returns the client to use for a change instead of one for this cluster's pods, if there is one. */
  readonly preferredClient?: () => ReturnType<MemberClients["of"]> | undefined;
}

/** What this operator process remembers from earlier reconciles, because no other source can provide it. */
export interface ObserverMemory {
  readonly refusals: RefusalMemory;
  readonly silences: SilenceMemory;
  readonly progress: ProgressMemory;
  readonly authentication: RecentAnswers<AuthAnswer>;
}

/**
 * Builds the observation that `plan` decides on. It reads the cluster's Kubernetes objects from the informer caches,
 * and queries every member directly.
 */
export async function observeCluster(
  world: ControllerWorld,
  cluster: EtcdCluster,
  { refusals, authentication, ...podMemory }: ObserverMemory,
): Promise<Observed> {
  const objects = objectsWithSecrets(world, cluster);
  const latched = latchedOf(cluster, objects);
  const clients = clusterClients(world, cluster);
  const ports = { askPeer: clusterPeers(world, cluster), releases: world.releases, members: clients };
  const looks = await Promise.all(
    objects.pods.map(async ({ ordinal, pod }) => ({ ordinal, pod, process: await probePod(ports, pod) })),
  );
  const listed = await readMembers(clients, cluster.metadata, looks, latched.clusterId);
  const source = await observeTakeOver(world, cluster, listed);
  const members = source ? source.members : listed;
  const auth = await observeAuth({ ...world, clients, memory: authentication }, cluster, objects, looks);
  const deletion = await observeClusterDeletion(world, cluster, objects);
  const filling = await observeSeedRestore(world, cluster);
  const replacement = observeReplacement(world, cluster);
  const recovery = observeRecovery(world, cluster, objects);
  const changeFor = (wanted: EtcdCluster): TemplateChange | undefined =>
    objects.statefulSet && observeTemplate(world, withAuth(wanted, auth), objects.statefulSet, objects);
  const change = changeFor(cluster);
  const trouble = await podCreationTrouble(world, objects.statefulSet, looks.length);
  const statefulSet = observedStatefulSet(objects.statefulSet, cluster, objects.secrets.firstUncertified);
  const nowMs = world.clock.unixMs();
  const pods = observedPods(cluster, objects, looks, podMemory, nowMs);
  const minAvailable =
    members && readyPodsToKeep(pods, members, cluster.spec.replicas, latched.operation?.type === "Renew");
  const restricted = isRestricted(world, cluster, objects.statefulSet, objects.claims);
  const outside = observeOutside(world, cluster, objects);
  const tls = observedTls(world, cluster, objects);
  const safe = withoutUncheckedLimits(cluster, objects, change, { pods, members, trouble });
  const inputs = { minAvailable, isRestricted: restricted, outside, tlsMode: tls.mode };
  const safeChange = safe === cluster ? change : changeFor(safe);
  const parts = desiredObjects(world, safe, objects, { ...inputs, change: safeChange });
  const partStates = parts.map((part) => observeOwnedObject(world, cluster, part, objects.secrets.layout));
  const observation: Observation = {
    nowMs,
    cluster: {
      ...settingsOf(cluster, objects),
      isRestricted: restricted,
      outside,
      tls,
      ...(auth && { auth }),
      ...(deletion && { deletion }),
    },
    latched,
    statefulSet: statefulSet && {
      ...statefulSet,
      ...claimTemplateState(cluster, objects),
      ...observeLimits(cluster, objects, pods, change),
      ...(trouble !== undefined && { trouble }),
    },
    pods,
    claims: await observeClaims(world, cluster, objects),
    members,
    ...(filling && { filling }),
    ...(replacement && { replacement }),
    ...(recovery && { recovery }),
    ...(source && { takeOver: source.takeOver }),
    objects: partStates,
    orphanedObjects: orphanedObjects(world, cluster).map(({ label }) => label),
    refusals: refusals.of(cluster, nowMs, (key) => isDone(partStates, key)),
    ...(change?.by === "Operator" && { upgrade: observeUpgrade(world, cluster) }),
  };
  const checked = await withDryRuns(world.client, cluster, objects, observation);
  return { observation: checked, objects, parts, ...(source && { preferredClient: () => sourceClient(source, pods) }) };
}

function settingsOf(cluster: EtcdCluster, objects: ClusterObjects): Omit<Cluster, "tls"> {
  const { name, uid, generation = 0, finalizers = [] } = cluster.metadata;
  const { replicas, paused, bootstrap } = cluster.spec;
  return {
    name,
    uid,
    generation,
    wanted: replicas,
    paused,
    held: finalizers.includes(FINALIZERS.cluster),
    ...spaceSettings(cluster),
    ...renewalSettings(cluster, objects),
    restore: seedSnapshot(cluster) !== undefined,
    ...(bootstrap?.adopt !== undefined && { adopt: bootstrap.adopt }),
  };
}

/** A pod and the result of probing its process. */
interface Look {
  readonly ordinal: number;
  readonly pod: StoredPod;
  readonly process: Process;
}

function observedPods(
  cluster: EtcdCluster,
  { statefulSet }: ClusterObjects,
  looks: readonly Look[],
  { silences, progress }: Pick<ObserverMemory, "silences" | "progress">,
  nowMs: number,
): readonly Pod[] {
  const silent = looks.filter(({ process }) => process.kind === "Unreachable").map(({ pod }) => pod);
  const silence = silences.note(cluster.metadata.uid, silent, nowMs);
  const reports = new Map(
    looks.map(({ pod, process }) => [pod.metadata.uid, "progress" in process ? process.progress : undefined]),
  );
  const marks = progress.note(cluster.metadata.uid, reports, nowMs);
  return looks.map(({ ordinal, pod, process }) => {
    const mark = marks.get(pod.metadata.uid);
    const silentSinceMs = silence.get(pod.metadata.uid);
    const seen = observedPod(ordinal, pod, cluster, statefulSet);
    return {
      ...seen,
      ...(silentSinceMs !== undefined && { silentSinceMs }),
      ...(mark && { progressedMs: mark.atMs }),
      process,
    };
  });
}

/** Whether a refusal is obsolete because its object is in the desired state, as after the spec change is reverted. */
function isDone(objects: readonly ClusterObject[], refused: Refusal["key"]): boolean {
  return objects.some(({ kind, name, state }) => {
    return state === "AsWanted" && refusalKey({ kind: "ApplyObject", object: kind, name }) === refused;
  });
}

function latchedOf(cluster: EtcdCluster, objects: ClusterObjects): Latched {
  const { status } = cluster;
  const autoGrowSize = status?.autoGrowSize ?? adoptedRecord(cluster, objects).autoGrowSize;
  const { clusterID, seed, operation, quorumLostAt, voters, learners, members } = status ?? {};
  const ready = findCondition(status?.conditions, "Ready");
  return {
    ...(clusterID !== undefined && { clusterId: clusterID }),
    ...(seed && { seed: { podUid: seed.podUid, started: seed.started } }),
    ...(operation && { operation: operationOf(operation) }),
    ...(quorumLostAt !== undefined && { quorumLostAt }),
    ...(voters !== undefined && { voters }),
    ...(learners !== undefined && { learners }),
    ...(members && { members }),
    ...(ready?.status === "False" && { unreadySinceMs: Date.parse(ready.lastTransitionTime) }),
    ...(autoGrowSize !== undefined && { autoGrowSize }),
  };
}

function operationOf(written: NonNullable<NonNullable<EtcdCluster["status"]>["operation"]>): Operation {
  const { type, phase, target, memberID, podUid, startedAt, attempt } = written;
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
