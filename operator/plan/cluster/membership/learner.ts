import type { ClusterReason } from "../../../types/cluster/condition-reason.ts";
import { podName } from "../../../types/names.ts";
import { RETRY_MS, act, operationFor, since, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { intactVoters } from "../known-damage.ts";
import {
  claimAt,
  faultsOf,
  unhealthyPodMessage,
  volumeMemberId,
  hasFreshVolume,
  isHealthy,
  podAt,
} from "../member-pod.ts";
import { stalledForMs } from "../member-progress.ts";
import type { Member, Observation, Pod } from "../observation.ts";
import type { Operation } from "../operation.ts";
import { type QuorateObservation, voters } from "../quorum.ts";
import { joinOperationType } from "./joining.ts";
import { holdsRemovedData, recycle } from "./recycle.ts";
import { ordinalLimit } from "../storage/kept-copies.ts";

/**
 * How long a learner may make no progress before it is removed, so that it can start over or another change can begin.
 */
const LEARNER_LIMIT_MS = 600_000;

/**
 * Plans the next step for the cluster's learner: permit it to join, promote it, or remove it if it cannot finish. No
 * other membership change begins while a learner exists.
 */
export function planLearner(observation: QuorateObservation): Decision | undefined {
  const joining = observation.members.find((member) => member.isLearner);
  if (joining?.ordinal === undefined) return undefined;
  const context: LearnerContext = {
    observation,
    joining,
    ordinal: joining.ordinal,
    name: podName(observation.cluster.name, joining.ordinal),
    replaced: voters(observation).find((voter) => voter.ordinal === joining.ordinal),
    pod: podAt(observation, joining.ordinal),
  };
  const inFlight = learnerOperation(context);
  return removeIfUnableToJoin(context, inFlight) ?? advanceLearner(context, inFlight);
}

interface LearnerContext {
  readonly observation: QuorateObservation;
  readonly joining: Member;
  readonly ordinal: number;
  readonly name: string;
  /** The voter that the learner will replace. */
  readonly replaced: Member | undefined;
  readonly pod: Pod | undefined;
}

/**
 * Returns the operation that was started for this learner, regardless of its type, or else a new one. A new operation's
 * time limit starts when the learner is first observed.
 */
function learnerOperation({ observation, joining, name, replaced }: LearnerContext): Operation {
  const { recorded, nowMs } = observation;
  if (recorded.operation?.memberId === joining.id) return recorded.operation;
  // An abandoned in-place restore has overwritten the operation that tracked this learner.
  const isRecordLost = recorded.operation?.type === "Resume" || recorded.operation?.type === "Bootstrap";
  const operationType = isRecordLost ? "Resume" : replaced ? "Replace" : joinOperationType(observation, name);
  const { type, phase, target, attempt } = operationFor(observation, operationType, name);
  return { type, phase, target, attempt, memberId: joining.id, startedMs: nowMs };
}

function removeIfUnableToJoin(context: LearnerContext, inFlight: Operation): Decision | undefined {
  const { observation, joining, ordinal, name, replaced, pod } = context;
  const remove = (reason: "ScalingDown" | "LearnerCatchingUp" | "LearnerStuck", cause: string): Decision =>
    act({ kind: "RemoveMember", memberId: joining.id, ordinal }, reason, `removing ${name}: ${cause}`, inFlight);
  if (ordinal >= ordinalLimit(observation)) return remove("ScalingDown", "spec.replicas no longer includes it");
  if (replaced && pod && volumeMemberId(pod) === replaced.id) {
    return remove("LearnerCatchingUp", "the member that it was replacing still has its disk");
  }
  if (pod && hasLostDisk(joining, pod, inFlight))
    return remove("LearnerCatchingUp", "it lost its disk before it was promoted");
  const isDamaged = pod && volumeMemberId(pod) === joining.id && (faultsOf(pod).damage ?? []).length > 0;
  if (isDamaged && intactVoters(observation).length > 0)
    return remove("LearnerCatchingUp", "it has found damage in its data");
  if (isOverdue(context, inFlight)) {
    return remove(
      "LearnerStuck",
      `it has not caught up ${since(inFlight.startedMs)}, and has made no progress for 10 minutes`,
    );
  }
  return undefined;
}

/**
 * Checks whether the learner has lost its disk. Its ID cannot be reused then, because the leader relies on the entries
 * that the learner acknowledged. An empty volume also counts as lost if the status has lost its record of which pod was
 * permitted to join.
 */
function hasLostDisk(joining: Member, { process, uid }: Pod, { podUid, type }: Operation): boolean {
  if (process.kind !== "Waiting") return false;
  if (process.volume === "Lost" && process.memberId === joining.id) return true;
  if (!["Empty", "Lost"].includes(process.volume)) return false;
  return podUid === undefined ? type === "Resume" : podUid !== uid;
}

/**
 * Checks whether the learner has exceeded its time limit. A healthy learner gets at least one promotion attempt first,
 * because it may have caught up while the operator was not observing it.
 */
function isOverdue({ observation, joining, pod }: LearnerContext, { startedMs, phase }: Operation): boolean {
  if (stalledForMs(observation, startedMs, [pod]) < LEARNER_LIMIT_MS) return false;
  return ["Promote", "FinishReplace"].includes(phase) || !isHealthy(observation, joining);
}

function advanceLearner(context: LearnerContext, inFlight: Operation): Decision {
  const { observation, joining, ordinal, name, pod } = context;
  if (isHealthy(observation, joining)) return promote(context, inFlight);
  if (!pod || pod.terminating)
    return wait("LearnerCatchingUp", unhealthyPodMessage(observation, ordinal), RETRY_MS.pod, inFlight);
  if (holdsRemovedData(observation, pod)) return recycle(observation, pod, inFlight);
  const restart = restartIfOutdated(observation, pod, "LearnerCatchingUp", inFlight);
  if (restart) return restart;
  if (hasFreshVolume(pod)) {
    if (claimAt(observation, ordinal)?.terminating === true)
      return restartBeforeJoining(pod, "its PVC is being deleted", "LearnerCatchingUp", inFlight);
    const message = `${name} is joining as learner ${joining.id}`;
    const step = { kind: "GrantJoin", pod: name, podUid: pod.uid, memberId: joining.id } as const;
    return act(step, "LearnerCatchingUp", message, { ...inFlight, podUid: pod.uid });
  }
  return wait("LearnerCatchingUp", unhealthyPodMessage(observation, ordinal), RETRY_MS.memberProcess, inFlight);
}

/** Restarts a pod that is about to join, if its pod template is outdated. */
export function restartIfOutdated(
  { statefulSet }: Observation,
  pod: Pod,
  reason: ClusterReason,
  inFlight: Operation,
): Decision | undefined {
  if (statefulSet?.templateObserved !== true || pod.upToDate) return undefined;
  return restartBeforeJoining(pod, "its pod template is outdated", reason, inFlight);
}

function restartBeforeJoining({ name, uid }: Pod, cause: string, reason: ClusterReason, inFlight: Operation): Decision {
  return act({ kind: "DeletePod", name, uid }, reason, `restarting ${name} before it joins: ${cause}`, inFlight);
}

/** Requests the learner's promotion. The server refuses until the learner has caught up. */
function promote({ joining, ordinal, name, replaced }: LearnerContext, inFlight: Operation): Decision {
  const message = `${name} has been catching up ${since(inFlight.startedMs)}, and will then be promoted`;
  if (!replaced) {
    return act({ kind: "Promote", memberId: joining.id, ordinal }, "LearnerCatchingUp", message, inFlight);
  }
  return act(
    { kind: "FinishReplace", memberId: replaced.id, successorId: joining.id, ordinal },
    "ReplacingMember",
    `${message} to replace ${replaced.id}`,
    inFlight,
  );
}
