import type { EventReason } from "../../../types/event-reason.ts";
import type { ClusterEvent } from "./cluster-events.ts";
import type { Decision } from "../decision.ts";
import type { Step } from "../step.ts";

/** Events of steps that show in no table afterwards. */
const STEP_EVENTS: Readonly<Partial<Record<Step["kind"], EventReason>>> = {
  TakeObjects: "ObjectsAdopted",
  GrantAdopt: "MemberAdopted",
  GrantSeed: "SeedGranted",
  LatchCluster: "ClusterFounded",
  AddLearner: "LearnerAdded",
  GrantJoin: "JoinGranted",
  MoveLeader: "LeaderMoved",
  StartReplace: "ReplaceStarted",
  EnableAuth: "AuthenticationEnabled",
  DisableAuth: "AuthenticationDisabled",
  DeletePod: "PodDeleted",
  DeleteClaim: "ClaimDeleted",
  FinalBackup: "FinalBackupStarted",
};

/**
 * Returns the Kubernetes event for a step, if it has one. Record it only after the step has succeeded, because many
 * steps are attempted several times before they are possible.
 */
export function stepEvent({ step: { kind }, message }: Decision): ClusterEvent | undefined {
  const reason = STEP_EVENTS[kind];
  return reason && { reason, action: kind, note: message };
}
