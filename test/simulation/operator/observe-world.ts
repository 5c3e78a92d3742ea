import type { Observation, Pod, Process } from "#/operator/plan/cluster/observation.ts";
import { observedFaults, recordedDamage } from "./damage-model.ts";
import { observedGoneNodes, observedPodNode, observedVolumeNode } from "./node-model.ts";
import { observedSeedRestore, observedReplacement } from "./observe-restore.ts";
import { incarnationView, isAlive, hasPreparedRestore, isServing } from "./raft-model.ts";
import { observedRecovery } from "./recovery-model.ts";
import { type Disk, LONG_AGO_MS, NOW_MS, type Slot, LOW_QUOTA_TEMPLATE, type World } from "./world.ts";

const [LOW_QUOTA, DATA_BYTES, QUOTA] = [16, 50, 128];
const OUTDATED_CLAIM = { renewalCause: "it was made for another spec.storage.generation", isSuperseded: true } as const;

/** How a member's process behaves after its removal: it reports the removal (`Tell`), or it crashes. */
export type RemovedMemberBehavior = "Tell" | "Crash";

/**
 * Returns the operator's observation of a state. Kubernetes objects come from its cache, which may show an earlier
 * state. Processes and members respond with their current state.
 */
export function observeWorld(world: World, removedBehavior: RemovedMemberBehavior, cached: World = world): Observation {
  const { hasClusterId, operation, incarnation } = cached.recorded;
  const members = listMembers(world, cached);
  const seedRestore = observedSeedRestore(cached);
  return {
    nowMs: NOW_MS,
    cluster: {
      name: "x",
      uid: "u",
      generation: 1,
      desired: cached.desiredSize,
      paused: false,
      hasFinalizer: true,
      tls: { mode: "Disabled" },
      ...(cached.hasAutoReplace && { nodeGoneForMs: NOW_MS - LONG_AGO_MS }),
      ...(cached.replacesDamaged && { replacesDamaged: true }),
      ...(cached.isAdopting && { adopt: FORMER_UID }),
    },
    recorded: {
      ...(hasClusterId && { clusterId: clusterIdOf(incarnation) }),
      ...((hasClusterId || cached.recovery) && { voters: recordedVoters(cached) }),
      ...(operation && { operation }),
      members: recordedMembers(cached),
    },
    statefulSet:
      cached.replicas === undefined
        ? undefined
        : {
            replicas: cached.replicas,
            templateObserved: true,
            ...(cached.appliedTemplate === LOW_QUOTA_TEMPLATE && { quotaBytes: LOW_QUOTA }),
            ...(cached.template === LOW_QUOTA_TEMPLATE &&
              cached.appliedTemplate !== LOW_QUOTA_TEMPLATE && { desiredLimits: { quotaBytes: LOW_QUOTA } }),
            ...(cached.appliedStorage !== cached.storage && { hasOutdatedClaimTemplate: true }),
            ...(cached.appliedIncarnation !== incarnation && { isForFormerData: true }),
          },
    pods: cached.slots.flatMap((slot, ordinal) => observePod(world, cached, slot, ordinal, removedBehavior)),
    claims: cached.slots.flatMap(({ claim }, ordinal) =>
      claim
        ? [
            {
              ordinal,
              uid: claim.uid,
              terminating: claim.isTerminating,
              isOwned: claim.isOwned,
              ...(!claim.isOwned && { formerUid: FORMER_UID }),
              isRestored: claim.filledFor === incarnation,
              ...(claim.storage !== cached.storage && OUTDATED_CLAIM),
              ...observedVolumeNode(cached, ordinal),
            },
          ]
        : [],
    ),
    members: members?.map(({ id, ordinal, isLearner, hasRun }) => ({
      id,
      ordinal,
      isLearner,
      name: hasRun ? `x-${String(ordinal)}` : "",
    })),
    ...(seedRestore && { seedRestore }),
    ...observedReplacement(cached),
    ...(cached.recovery && { recovery: observedRecovery(cached.recovery) }),
    objects: observeObjects(cached),
    refusals: world.backedOff.map((key) => ({
      key,
      reason: "ObjectRefused",
      message: `the API server refuses ${key}`,
      retryAtMs: NOW_MS + 1,
    })),
  };
}

/** Returns `status.members`, as if the operator had seen each volume while its pod responded. */
function recordedMembers(world: World) {
  const rows = world.replacesDamaged === undefined ? (observedGoneNodes(world).members ?? []) : recordedDamage(world);
  return world.slots.flatMap(({ claim }, ordinal) => {
    const row = rows.find(({ name }) => name === `x-${ordinal}`);
    const member = world.members.findLast((candidate) => candidate.ordinal === ordinal);
    if (member) return { name: `x-${ordinal}`, id: member.id, ...row };
    if (!claim) return row ?? [];
    const volume = { uid: claim.uid, verdict: claim.disk.kind === "Empty" ? "Empty" : "Removed" };
    return { name: `x-${ordinal}`, ...row, volume };
  });
}

/** Returns `status.voters`. It still counts a removed voter until the next reconcile that reaches a quorum. */
function recordedVoters({ members, recorded: { operation } }: World): number {
  const isJustRemoved =
    operation?.phase === "RemoveMember" &&
    operation.podUid === undefined &&
    !members.some(({ id }) => id === operation.memberId);
  return members.filter(({ isLearner }) => !isLearner).length + Number(isJustRemoved);
}

/**
 * Returns the cluster ID of an incarnation. An incarnation is a cluster's data from its creation or an in-place restore
 * until the next such restore.
 */
export function clusterIdOf(incarnation: number): string {
  return `c${String(incarnation)}`;
}

/**
 * Returns the members of the incarnation that the status records. Until a cluster ID is recorded, any incarnation may
 * respond. Returns undefined if none of them serves requests through a reachable voter.
 */
function listMembers(world: World, { recorded }: World): World["members"] | undefined {
  const incarnations = recorded.hasClusterId
    ? [recorded.incarnation]
    : [world.recorded.incarnation, ...world.otherIncarnations.map(({ incarnation }) => incarnation)];
  return incarnations
    .map((incarnation) => incarnationView(world, incarnation))
    .find((view) => isServing(view) && isAnyVoterReachable(view))?.members;
}

function observeObjects({
  isDrifted,
  replicas,
  appliedTemplate,
  template,
  appliedIncarnation,
  recorded,
}: World): Observation["objects"] {
  const service = { kind: "Service", name: "x-client", state: isDrifted ? "Different" : "AsWanted" } as const;
  if (replicas === undefined) return [service];
  const isUpToDate = appliedTemplate === template && appliedIncarnation === recorded.incarnation;
  return [service, { kind: "StatefulSet", name: "x", state: isUpToDate ? "AsWanted" : "Different" }];
}

function isAnyVoterReachable(world: World): boolean {
  return world.members.some((member) => {
    return !member.isLearner && isAlive(world, member) && world.slots[member.ordinal]?.isHidden === false;
  });
}

function observePod(
  world: World,
  cached: World,
  { pod }: Slot,
  ordinal: number,
  removedBehavior: RemovedMemberBehavior,
): readonly Pod[] {
  if (!pod) return [];
  const slot = world.slots[ordinal];
  const isReachable = slot?.pod?.uid === pod.uid && !slot.isHidden;
  const process = isReachable ? observeProcess(world, slot, removedBehavior) : UNREACHABLE;
  const cachedSlot = cached.slots[ordinal];
  // Readiness comes from the cache, so it is what the kubelet reported at that time.
  const cachedProcess = cachedSlot ? observeProcess(cached, cachedSlot, removedBehavior) : UNREACHABLE;
  return [
    {
      ordinal,
      name: `x-${String(ordinal)}`,
      uid: pod.uid,
      terminating: pod.isTerminating,
      ready: cachedProcess.kind === "Running" && cachedProcess.healthy,
      upToDate: pod.template === cached.appliedTemplate && pod.incarnation === cached.appliedIncarnation,
      ...(pod.incarnation !== cached.recorded.incarnation && { isForFormerData: true }),
      ...(world.arePodsRefused && { replacementRefusal: "the API server would reject the new pod" }),
      ...(cached.replicas === undefined && { isOrphan: true }),
      sinceMs: pod.isOld ? LONG_AGO_MS : NOW_MS,
      ...(process.kind === "Unreachable" && { unresponsiveSinceMs: pod.isOld ? LONG_AGO_MS : NOW_MS }),
      ...observedPodNode(cached, ordinal),
      process,
    },
  ];
}

const UNREACHABLE: Process = { kind: "Unreachable" };

function observeProcess(world: World, slot: Slot, removedBehavior: RemovedMemberBehavior): Process {
  const { pod, claim, isDown } = slot;
  if (!pod?.isUp || isDown || !claim) return UNREACHABLE;
  const { disk } = claim;
  if (hasPreparedRestore(pod, claim)) return { kind: "Waiting", volume: "Empty" };
  if (disk.kind !== "Empty" && disk.incarnation !== pod.incarnation) return foreignProcess(world, disk);
  switch (disk.kind) {
    case "Empty":
      return { kind: "Waiting", volume: "Empty" };
    case "Lost":
      return { kind: "Waiting", volume: "Lost", memberId: disk.memberId };
    case "Granted": {
      const memberId = disk.memberId ?? "m0";
      return disk.podUid === pod.uid
        ? { kind: "Starting", memberId }
        : { kind: "Waiting", volume: "Granted", memberId };
    }
    case "Owned": {
      if (pod.isRefusing) return { kind: "Starting", memberId: disk.memberId, ...observedFaults(world, slot) };
      const quota = pod.template === LOW_QUOTA_TEMPLATE ? LOW_QUOTA : QUOTA;
      const process = memberProcess(incarnationView(world, disk.incarnation), disk, removedBehavior, quota);
      return process.kind === "Running" ? Object.assign(process, observedFaults(world, slot)) : process;
    }
  }
}

/** The UID of the deleted EtcdCluster that left the disks of incarnation 0. */
const FORMER_UID = "former";

function foreignProcess({ isAdopting, recorded }: World, disk: Exclude<Disk, { kind: "Empty" }>): Process {
  if (!isAdopting || disk.memberId === undefined) return { kind: "Waiting", volume: "Foreign" };
  const former = { clusterUid: FORMER_UID, clusterId: clusterIdOf(recorded.incarnation) };
  return { kind: "Waiting", volume: "Foreign", memberId: disk.memberId, former };
}

type OwnedDisk = Extract<Disk, { kind: "Owned" }>;

function memberProcess(
  world: World,
  { memberId, incarnation }: OwnedDisk,
  removedBehavior: RemovedMemberBehavior,
  dbSizeQuota: number,
): Process {
  const member = world.members.find(({ id }) => id === memberId);
  if (!member) return removedBehavior === "Tell" ? { kind: "Waiting", volume: "Owned", memberId } : UNREACHABLE;
  return {
    kind: "Running",
    memberId,
    clusterId: clusterIdOf(incarnation),
    isLearner: member.isLearner,
    isLeader: world.leader === memberId,
    healthy: isServing(world) && isAlive(world, member),
    version: "0.2.0",
    etcdVersion: "3.6.0",
    dbSize: DATA_BYTES,
    dbSizeInUse: DATA_BYTES,
    dbSizeQuota,
    revision: 1,
    raftTerm: 1,
    raftIndex: 1,
    lastEntry: { index: 1, term: 1 },
    errors: [],
  };
}
