import { timestamp } from "../../../types/condition.ts";
import type { MemberStatus } from "../../../types/cluster/etcd-cluster-status.ts";
import { podName } from "../../../types/names.ts";
import { truncateMessage } from "../../backup/status-message.ts";
import { memberDamage } from "../member-damage.ts";
import {
  claimAt,
  faultsOf,
  unhealthyPodMessage,
  volumeMemberId,
  isHealthy,
  isOutOfReach,
  currentLeader,
  ordinalsWithoutPod,
  podAt,
} from "../member-pod.ts";
import { nodeGoneSinceMs } from "../node-problem.ts";
import { memberProgress } from "../member-progress.ts";
import type { Member, Observation, Pod } from "../observation.ts";
import { memberPods } from "../storage/kept-copies.ts";
import { memberReason } from "./member-reason.ts";
import { freedVerdict, unknownMemberId } from "../storage/volume-deletion.ts";

/**
 * Computes `status.members`: one row for each pod and for each member without a pod, sorted by ordinal. If a learner
 * shares a pod with the voter that it replaces, the row describes the learner, because that is the running process.
 */
export function memberTable(observation: Observation, previous: readonly MemberStatus[] = []): readonly MemberStatus[] {
  const { members = [], cluster } = observation;
  // The pod of an earlier copy has a row only while a recovery may need it.
  const pods = observation.members ? memberPods(observation) : observation.pods;
  const ordinals = new Set([...pods, ...members].flatMap(({ ordinal }) => (ordinal === undefined ? [] : [ordinal])));
  // Without a quorum there is no member list, and a member whose pod is gone would lose its row.
  if (!observation.members && observation.recorded.clusterId !== undefined)
    for (const ordinal of ordinalsWithoutPod(observation)) ordinals.add(ordinal);
  return [...ordinals]
    .toSorted((a, b) => a - b)
    .map((ordinal) => {
      const name = podName(cluster.name, ordinal);
      const previousRow = previous.find((earlier) => earlier.name === name);
      return buildRow(observation, ordinal, name, previousRow);
    });
}

function buildRow(
  observation: Observation,
  ordinal: number,
  name: string,
  previousRow: MemberStatus | undefined,
): MemberStatus {
  const pod = podAt(observation, ordinal);
  const member = memberAt(observation, ordinal);
  const phase = phaseOf(pod);
  const healthy = member ? isHealthy(observation, member) : isHealthyButRequiresLogin(pod);
  const progress = memberProgress(observation, pod);
  const role = member && roleOf(observation, member);
  // Without a quorum the member list is unknown, so the last known ID is kept.
  const lastId = previousRow?.id ?? (pod && volumeMemberId(pod));
  const id = member?.id ?? (observation.members ? unknownMemberId(observation, ordinal) : lastId);
  const lastTransitionTime =
    previousRow?.phase === phase ? previousRow.lastTransitionTime : timestamp(observation.nowMs);
  return {
    name,
    ...(id !== undefined && { id }),
    ...(role && { role }),
    phase,
    healthy,
    ...(isOutOfReach(pod) && { healthUnknown: true }),
    ...(!healthy && previousRow && lastKnownFields(observation, previousRow)),
    ...runningFields(pod),
    ...(progress && { progress }),
    ...faultFields(observation, ordinal),
    ...nodeFields(observation, ordinal),
    ...volumeField(observation, ordinal),
    ...(!healthy && causeFields(observation, ordinal)),
    ...(lastTransitionTime !== undefined && { lastTransitionTime }),
  };
}

/**
 * Returns the last contact time of an unhealthy member and, while there is no quorum, its last known revision. A
 * recovery from a lost quorum needs both.
 */
function lastKnownFields({ members, nowMs }: Observation, previousRow: MemberStatus): Partial<MemberStatus> {
  const lastContactTime = previousRow.healthy ? timestamp(nowMs) : previousRow.lastContactTime;
  return {
    ...(lastContactTime !== undefined && { lastContactTime }),
    ...(!members && previousRow.revision !== undefined && { revision: previousRow.revision }),
  };
}

function causeFields(observation: Observation, ordinal: number): Pick<MemberStatus, "reason" | "message"> {
  const reason = memberReason(observation, ordinal);
  return { ...(reason && { reason }), message: truncateMessage(unhealthyPodMessage(observation, ordinal)) };
}

function faultFields(observation: Observation, ordinal: number): Pick<MemberStatus, "impairment" | "damage"> {
  const { impairment } = faultsOf(podAt(observation, ordinal));
  const damage = memberDamage(observation, ordinal);
  return { ...(impairment && { impairment }), ...(damage && { damage }) };
}

function nodeFields(observation: Observation, ordinal: number): Pick<MemberStatus, "node" | "goneNode"> {
  const ofVolume = claimAt(observation, ordinal)?.node;
  const node = podAt(observation, ordinal)?.node ?? ofVolume;
  const goneSinceMs = nodeGoneSinceMs(observation, ordinal);
  return {
    ...(node && { node: node.name }),
    ...(ofVolume && goneSinceMs !== undefined && { goneNode: { name: ofVolume.name, since: timestamp(goneSinceMs) } }),
  };
}

function volumeField(observation: Observation, ordinal: number): Pick<MemberStatus, "volume"> {
  const claim = memberAt(observation, ordinal) ? undefined : claimAt(observation, ordinal);
  const verdict = claim && freedVerdict(observation, claim);
  return claim && verdict ? { volume: { uid: claim.uid, verdict } } : {};
}

function memberAt({ members = [] }: Observation, ordinal: number): Member | undefined {
  const candidates = members.filter((member) => member.ordinal === ordinal);
  return candidates.find(({ isLearner }) => isLearner) ?? candidates[0];
}

function isHealthyButRequiresLogin(pod: Pod | undefined): boolean {
  return pod?.process.kind === "LoginRequired" && pod.process.healthy;
}

function phaseOf(pod: Pod | undefined): MemberStatus["phase"] {
  if (!pod) return "Missing";
  if (isOutOfReach(pod)) return "Unreachable";
  switch (pod.process.kind) {
    case "LoginRequired":
    case "Running":
      return "Running";
    case "Unreachable":
      return "Unreachable";
    case "Waiting":
    case "Starting":
      return "Waiting";
  }
}

function roleOf(observation: Observation, member: Member): NonNullable<MemberStatus["role"]> {
  if (member.isLearner) return "Learner";
  return currentLeader(observation)?.id === member.id ? "Leader" : "Follower";
}

function runningFields(pod: Pod | undefined): Partial<MemberStatus> {
  const process = pod?.process;
  if (process?.kind !== "Running") return {};
  const { version, dataFormat, dbSize, dbSizeInUse, revision, raftTerm, raftIndex } = process;
  const { volumeFreeBytes = Number.NaN } = process.space ?? {};
  return {
    ...(version !== "" && { version }),
    ...(dataFormat !== undefined && { dataFormat }),
    dbSizeBytes: dbSize,
    dbSizeInUseBytes: dbSizeInUse,
    ...(Number.isSafeInteger(volumeFreeBytes) && { volumeFreeBytes: roundedUp(volumeFreeBytes) }),
    revision,
    raftTerm,
    raftIndex,
  };
}

/**
 * Rounds up to two significant digits. Other pods may share the disk, and an exact figure would then change the status
 * of an idle cluster.
 */
function roundedUp(bytes: number): number {
  const unit = 10 ** Math.max(0, String(bytes).length - 2);
  return Math.ceil(bytes / unit) * unit;
}

/**
 * Returns the rows with the previous sizes, revision and Raft index for each member that is still running. These
 * numbers change constantly, and should not trigger a status write that wakes up watchers.
 */
export function withPreviousStats(
  rows: readonly MemberStatus[],
  previous: readonly MemberStatus[] = [],
): readonly MemberStatus[] {
  return rows.map((current) => {
    const previousRow = previous.find(({ name }) => name === current.name);
    if (previousRow?.phase !== "Running" || current.phase !== "Running") return current;
    const { dbSizeBytes, dbSizeInUseBytes, volumeFreeBytes, revision, raftIndex } = previousRow;
    return {
      ...current,
      ...(dbSizeBytes !== undefined && { dbSizeBytes }),
      ...(dbSizeInUseBytes !== undefined && { dbSizeInUseBytes }),
      ...(volumeFreeBytes !== undefined && { volumeFreeBytes }),
      ...(revision !== undefined && { revision }),
      ...(raftIndex !== undefined && { raftIndex }),
    };
  });
}
