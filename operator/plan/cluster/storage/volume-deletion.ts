import type { MemberStatus } from "../../../types/cluster/etcd-cluster-status.ts";
import { MAY_GO, type Verdict } from "../../../types/cluster/volume-verdict.ts";
import type { HexId } from "../../../types/hex-id.ts";
import { claimName, podName } from "../../../types/names.ts";
import type { Decision } from "../decision.ts";
import { act, RETRY_MS, wait } from "../make-decision.ts";
import { memberDamage } from "../member-damage.ts";
import { claimAt, podAt } from "../member-pod.ts";
import { nodeGoneSinceMs } from "../node-problem.ts";
import type { Claim, Observation } from "../observation.ts";
import { isDeleting } from "../partner/leave-partner.ts";
import { dependsOnPartner } from "../partner/observed-partner.ts";
import { isOldCopyDispensable } from "../partner/old-copy.ts";
import { hasQuorum, type QuorateObservation } from "../quorum.ts";
import { runningProcesses } from "../running-processes.ts";
import { rowVerdict } from "../seeding/replaced-volumes.ts";
import { deleteDiskCommand } from "../volume-problem.ts";
import { isEmpty, volumeRole } from "./volume-role.ts";

/** Why a volume stays. The operator waits if the doubt may end by itself, and otherwise continues without the volume. */
interface Doubt {
  readonly doubt: string;
  readonly mayEnd?: true;
}

/**
 * Decides every step that deletes a volume, or gives it to the seed. The step needs a verdict that lets the volume go. In
 * doubt, the claim is marked as kept, and the other rules continue without it.
 */
export function unlessLastCopy(observation: Observation, decision: Decision): Decision {
  const { step, reason } = decision;
  const claim =
    step.kind === "DeleteClaim" || step.kind === "ChooseSource" ? claimAt(observation, step.ordinal) : undefined;
  if (!claim || claim.terminating) return decision;
  const judgment = (step.kind === "DeleteClaim" ? judge : judgeByRow)(observation, claim);
  if (typeof judgment === "string") return decision;
  const { operation } = observation.recorded;
  const message = `keeping ${claimName(observation.cluster.name, claim.ordinal)}, because ${judgment.doubt}`;
  if (!judgment.mayEnd) {
    const keep = { kind: "MarkClaim", ordinal: claim.ordinal, uid: claim.uid, marks: { keptCopy: "true" } } as const;
    return { ...act(keep, reason, message), ...(operation && { operation }) };
  }
  const remedy = `to give up its data, run ${deleteDiskCommand(observation, claim.ordinal)}`;
  return wait(reason, `${message}: ${remedy}`, RETRY_MS.memberProcess, operation);
}

/**
 * Returns the verdict on a volume that no listed member uses, if it is Empty or Removed. `status.members` keeps that verdict,
 * because the pod may fall silent. It ends when a member is added at that ordinal, which precedes any permit to join.
 */
export function freedVerdict(observation: Observation, claim: Claim): Verdict | undefined {
  const { volume } = rowAt(observation, claim.ordinal) ?? {};
  const recorded = volume?.uid === claim.uid ? volume.verdict : undefined;
  if (!hasQuorum(observation)) return recorded;
  const process = podAt(observation, claim.ordinal)?.process;
  if (isEmpty(observation, claim) || (process?.kind === "Waiting" && process.volume === "Granted")) return "Empty";
  if (isRemoved(observation, claim.ordinal)) return "Removed";
  return (process?.kind ?? "Unreachable") === "Unreachable" ? recorded : undefined;
}

/** Returns the ID of the member on a volume, if the cluster lists it neither as a member nor as removed. */
export function unknownMemberId(observation: Observation, ordinal: number): HexId | undefined {
  const { members, pods, recorded } = observation;
  const process = podAt(observation, ordinal)?.process;
  const removals = runningProcesses(pods).flatMap(({ healthy, site }) =>
    healthy && site?.removed ? [site.removed] : [],
  );
  // A process waits on its own volume only after its peers have reported its removal.
  if (!members || removals.length === 0 || process?.kind === "Waiting") return undefined;
  const id = volumeId(observation, ordinal);
  return [...members.map((member) => member.id), ...removals.flat(), recorded.operation?.memberId].includes(id)
    ? undefined
    : id;
}

function judge(observation: Observation, claim: Claim): Verdict | Doubt {
  const { cluster, replacement, seedRestore } = observation;
  const [role, deletion] = [volumeRole(observation, claim), isDeleting(observation) ? cluster.deletion : undefined];
  if (deletion?.policy === "Delete") return "Released";
  if (role === "Kept" || role === "Foreign") return { doubt: "it may hold the last copy of writes", mayEnd: true };
  if (deletion?.finalBackup?.state === "Whole") return "SavedWhole";
  // Until a new cluster's Job has ended, its volume has only part of a backup.
  if (isEmpty(observation, claim) || (seedRestore && !replacement && !claim.isRestored)) return "Empty";
  if (role === "Former") {
    const judgment = judgeByRow(observation, claim);
    return hasQuorum(observation) || judgment === "Empty" ? judgment : { doubt: "the new data does not serve" };
  }
  if (!hasQuorum(observation)) return { doubt: "the cluster has no quorum", mayEnd: true };
  if (role !== "OldCopy") return judgeMemberVolume(observation, claim);
  return isOldCopyDispensable(observation, claim) ? "Compared" : { doubt: "it is the second copy", mayEnd: true };
}

function judgeByRow(observation: Observation, claim: Claim): Verdict | Doubt {
  const verdict = rowVerdict(observation, claim);
  const isPromotion = observation.replacement?.source === "Volume";
  return MAY_GO[verdict]
    ? verdict
    : { doubt: isPromotion ? "it could not be compared with the promoted data" : "it has no whole snapshot" };
}

function judgeMemberVolume(observation: QuorateObservation, claim: Claim): Verdict | Doubt {
  const { members } = observation;
  const { ordinal } = claim;
  const [id, unknown] = [volumeId(observation, ordinal), unknownMemberId(observation, ordinal)];
  const isListed = members.some((member) => member.ordinal === ordinal && member.id === (id ?? member.id));
  const verdict = isListed ? undefined : freedVerdict(observation, claim);
  if (verdict) return verdict;
  if (isAutoReplaced(observation, ordinal) && (isListed || id === undefined)) return "Released";
  if (isListed) return { doubt: "its member is part of the cluster", mayEnd: true };
  if (!dependsOnPartner(observation))
    return { doubt: unknown ? `the cluster has never heard of its member ${unknown}` : "nothing shows what it holds" };
  const pod = podAt(observation, ordinal);
  const doubt = "it may have writes that the primary lacks";
  const isRunning = pod && pod.process.kind !== "Unreachable" && pod.process.kind !== "Waiting";
  return isRunning ? { doubt: `${doubt} until ${pod.name} accepts its removal`, mayEnd: true } : { doubt };
}

/** Checks whether `spec.autoReplace` covers a volume, and the other members have a quorum without it. */
function isAutoReplaced(observation: Observation, ordinal: number): boolean {
  const { cluster, pods } = observation;
  const isCovered =
    (cluster.nodeGoneForMs !== undefined && nodeGoneSinceMs(observation, ordinal) !== undefined) ||
    (cluster.replacesDamaged === true && memberDamage(observation, ordinal) !== undefined);
  return isCovered && hasQuorum({ ...observation, pods: pods.filter((pod) => pod.ordinal !== ordinal) });
}

/** A standby's primary may have come back from older volumes. Its member compares the histories before it accepts its removal. */
function isRemoved(observation: QuorateObservation, ordinal: number): boolean {
  const { members, recorded, cluster } = observation;
  const process = podAt(observation, ordinal)?.process;
  const id = volumeId(observation, ordinal);
  const isOwnRemoval = recorded.operation?.target === podName(cluster.name, ordinal);
  const removed = id ?? (isOwnRemoval ? recorded.operation.memberId : undefined);
  if (removed === undefined || members.some((member) => member.id === removed)) return false;
  if (process?.kind === "Waiting") return process.volume !== "Foreign" || process.ownerClusterId === recorded.clusterId;
  if (!dependsOnPartner(observation)) return unknownMemberId(observation, ordinal) === undefined;
  const isSilent = (process?.kind ?? "Unreachable") === "Unreachable";
  return (
    memberDamage(observation, ordinal) !== undefined ||
    (isSilent && isOwnRemoval && recorded.operation.memberId === removed)
  );
}

/** Returns the ID of the member whose data a volume holds, as its pod reports it or the status remembers it. */
function volumeId(observation: Observation, ordinal: number): HexId | undefined {
  const process = podAt(observation, ordinal)?.process;
  return (process && "memberId" in process ? process.memberId : undefined) ?? rowAt(observation, ordinal)?.id;
}

function rowAt({ recorded, cluster }: Observation, ordinal: number): MemberStatus | undefined {
  return recorded.members?.find(({ name }) => name === podName(cluster.name, ordinal));
}
