import type { Observation, Pod, Process } from "../../../operator/plan/cluster/observation.ts";
import { observedFilling, observedReplacement } from "./observe-restore.ts";
import { inLife, isAlive, isPrepared, isServing } from "./raft-model.ts";
import { observedRecovery } from "./recovery-model.ts";
import { type Disk, LONG_AGO_MS, NOW_MS, type Slot, TIGHT_TEMPLATE, type World } from "./world.ts";

const [TIGHT_QUOTA, DATA_BYTES, QUOTA] = [16, 50, 128];

/** How the model's members behave once they are removed. */
export type RemovedMembers = "Tell" | "Crash";

/**
 * What the operator sees of a world: Kubernetes objects out of its cache, which may still show the world of before, and
 * the processes and members as they answer now.
 */
export function observeWorld(world: World, removed: RemovedMembers, cached: World = world): Observation {
  const { clusterId, seed, operation, life, restoring } = cached.latched;
  const members = askedMembers(world, cached);
  const seedRestore = observedFilling(cached);
  const replacement = observedReplacement(cached);
  return {
    nowMs: NOW_MS,
    cluster: {
      name: "x",
      uid: "u",
      generation: 1,
      desired: cached.wanted,
      paused: false,
      hasFinalizer: true,
      restore: restoring !== undefined && !clusterId,
      tls: { mode: "Disabled" },
      ...(cached.isAdopting && { adopt: FORMER_UID }),
    },
    recorded: {
      ...(clusterId && { clusterId: clusterIdOf(life) }),
      ...(seed && { seed }),
      ...(cached.recovery && { voters: cached.members.filter(({ isLearner }) => !isLearner).length }),
      ...(operation && { operation }),
    },
    statefulSet:
      cached.replicas === undefined
        ? undefined
        : {
            replicas: cached.replicas,
            templateObserved: true,
            ...(cached.applied === TIGHT_TEMPLATE && { quotaBytes: TIGHT_QUOTA }),
            ...(cached.template === TIGHT_TEMPLATE &&
              cached.applied !== TIGHT_TEMPLATE && { desiredLimits: { quotaBytes: TIGHT_QUOTA } }),
            ...(cached.appliedLife !== life && { isFormer: true }),
          },
    pods: cached.slots.flatMap((slot, ordinal) => podOf(world, cached, slot, ordinal, removed)),
    claims: cached.slots.flatMap(({ claim }, ordinal) =>
      claim
        ? [
            {
              ordinal,
              uid: claim.uid,
              terminating: claim.isTerminating,
              isOwned: claim.isOurs,
              ...(!claim.isOurs && { formerUid: FORMER_UID }),
              isRestored: claim.filledFor === life,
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
    ...(replacement && { replacement }),
    ...(cached.recovery && { recovery: observedRecovery(cached.recovery) }),
    objects: objectsOf(cached),
    refusals: world.heldBack.map((key) => ({
      key,
      reason: "ObjectRefused",
      message: `the API server refuses ${key}`,
      retryAtMs: NOW_MS + 1,
    })),
  };
}

/** The id of the cluster in that life. */
export function clusterIdOf(life: number): string {
  return `c${String(life)}`;
}

/** The members as those of the latched cluster tell; before that, as anybody does who runs. */
function askedMembers(world: World, { latched }: World): World["members"] | undefined {
  const lives = latched.clusterId ? [latched.life] : [world.latched.life, ...world.others.map(({ life }) => life)];
  return lives.map((life) => inLife(world, life)).find((seen) => isServing(seen) && isAnyVoterHeard(seen))?.members;
}

function objectsOf({ isDrifted, replicas, applied, template, appliedLife, latched }: World): Observation["objects"] {
  const service = { kind: "Service", name: "x-client", state: isDrifted ? "Different" : "AsWanted" } as const;
  if (replicas === undefined) return [service];
  const isAsWanted = applied === template && appliedLife === latched.life;
  return [service, { kind: "StatefulSet", name: "x", state: isAsWanted ? "AsWanted" : "Different" }];
}

function isAnyVoterHeard(world: World): boolean {
  return world.members.some((member) => {
    return !member.isLearner && isAlive(world, member) && world.slots[member.ordinal]?.isHidden === false;
  });
}

function podOf(world: World, cached: World, { pod }: Slot, ordinal: number, removed: RemovedMembers): readonly Pod[] {
  if (!pod) return [];
  const slot = world.slots[ordinal];
  const isHeard = slot?.pod?.uid === pod.uid && !slot.isHidden;
  const process = isHeard ? processOf(world, slot, removed) : UNREACHABLE;
  const cachedSlot = cached.slots[ordinal];
  // Readiness is what the kubelet said at that time.
  const seen = cachedSlot ? processOf(cached, cachedSlot, removed) : UNREACHABLE;
  return [
    {
      ordinal,
      name: `x-${String(ordinal)}`,
      uid: pod.uid,
      terminating: pod.isTerminating,
      ready: seen.kind === "Running" && seen.healthy,
      upToDate: pod.template === cached.applied && pod.life === cached.appliedLife,
      ...(pod.life !== cached.latched.life && { isFormer: true }),
      ...(world.arePodsRefused && { replacementRefusal: "the API server would reject the new pod" }),
      sinceMs: pod.isOld ? LONG_AGO_MS : NOW_MS,
      ...(process.kind === "Unreachable" && { silentSinceMs: pod.isOld ? LONG_AGO_MS : NOW_MS }),
      process,
    },
  ];
}

const UNREACHABLE: Process = { kind: "Unreachable" };

function processOf(world: World, { pod, claim, isDown }: Slot, removed: RemovedMembers): Process {
  if (!pod?.isUp || isDown || !claim) return UNREACHABLE;
  const { disk } = claim;
  if (isPrepared(pod, claim)) return { kind: "Waiting", volume: "Empty" };
  if (disk.kind !== "Empty" && disk.life !== pod.life) return foreignProcess(world, disk);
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
    case "Owned":
      return memberProcess(
        inLife(world, disk.life),
        disk,
        removed,
        pod.template === TIGHT_TEMPLATE ? TIGHT_QUOTA : QUOTA,
      );
  }
}

/** The EtcdCluster that has left the disks of life 0. */
const FORMER_UID = "former";

function foreignProcess({ isAdopting, latched }: World, disk: Exclude<Disk, { kind: "Empty" }>): Process {
  if (!isAdopting || disk.memberId === undefined) return { kind: "Waiting", volume: "Foreign" };
  const former = { clusterUid: FORMER_UID, clusterId: clusterIdOf(latched.life) };
  return { kind: "Waiting", volume: "Foreign", memberId: disk.memberId, former };
}

type OwnedDisk = Extract<Disk, { kind: "Owned" }>;

function memberProcess(
  world: World,
  { memberId, life }: OwnedDisk,
  removed: RemovedMembers,
  dbSizeQuota: number,
): Process {
  const member = world.members.find(({ id }) => id === memberId);
  if (!member) return removed === "Tell" ? { kind: "Waiting", volume: "Owned", memberId } : UNREACHABLE;
  return {
    kind: "Running",
    memberId,
    clusterId: clusterIdOf(life),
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
    errors: [],
  };
}
