import type { EventReason } from "../../../types/event-reason.ts";
import type { ClusterEvent } from "./cluster-events.ts";
import type { Decision } from "../decision.ts";
import type { Step } from "../step.ts";

/** The events for steps whose effect cannot be derived from the status afterward. */
const STEP_EVENTS: Readonly<Partial<Record<Step["kind"], EventReason>>> = {
  TakeObjects: "ObjectsAdopted",
  GrantAdopt: "MemberAdopted",
  GrantSeed: "SeedGranted",
  LatchCluster: "ClusterFounded",
  BeginTakeOver: "TakeOverStarted",
  EndTakeOver: "TakeOverEnded",
  AddLearner: "LearnerAdded",
  GrantJoin: "JoinGranted",
  MoveLeader: "LeaderMoved",
  StartReplace: "ReplaceStarted",
  Switchover: "SwitchedOver",
  AdmitClients: "ClientsAdmitted",
  EnableAuth: "AuthenticationEnabled",
  DisableAuth: "AuthenticationDisabled",
  VerifyData: "VerificationStarted",
  Defragment: "DefragmentationStarted",
  DisarmNoSpace: "AlarmDisarmed",
  DisarmCorrupt: "AlarmDisarmed",
  DeleteStatefulSet: "StatefulSetReplaced",
  DeletePod: "PodDeleted",
  DeleteClaim: "ClaimDeleted",
  FinalBackup: "FinalBackupStarted",
};

/**
 * Returns the Kubernetes event for a step, if it has one. Record it only after the step has succeeded, because many
 * steps are attempted several times before they are possible.
 */
export function stepEvent(decision: Decision): ClusterEvent | undefined {
  const { kind } = decision.step;
  const reason = STEP_EVENTS[kind];
  return reason && { reason, action: kind, note: stepNote(decision) };
}

/**
 * Describes a step. The decision's message does not mention routine marks, defragmenting or disarming an alarm, so
 * those steps have their own text.
 */
export function stepNote({ step, message }: Decision): string {
  if (step.kind === "MarkClaim" && step.marks.keptCopy !== "true")
    return `updating the annotations of the PVC with ordinal ${String(step.ordinal)}`;
  if (step.kind === "Defragment") return `defragmenting ${step.pod} to free unused space`;
  if (step.kind === "DisarmCorrupt") return `disarming CORRUPT, because member ${step.memberId} has left the cluster`;
  return step.kind === "DisarmNoSpace"
    ? "disarming NOSPACE, because the members are below 90% of their quota"
    : message;
}
