import type { HexId } from "../../types/hex-id.ts";
import type { Step } from "./step.ts";

/**
 * The multi-step change that is in progress, such as a scale-up or a rollout. A cluster has at most one. The type
 * Replace replaces a member whose disk is lost or damaged, and Renew replaces a member to give it a new volume.
 *
 * The controller writes the operation to `status.operation` before executing a step. After a crash, the operator can
 * then tell which change was started, for which member, and when. `startedMs` is the time of an attempt's first step.
 */
export interface Operation {
  readonly type:
    "Bootstrap" | "ScaleUp" | "ScaleDown" | "Replace" | "Renew" | "Rollout" | "Hibernate" | "Resume" | "Delete";
  /** The kind of the operation's most recent step. */
  readonly phase: Step["kind"];
  /** The name of the pod, or of the cluster if the operation concerns all pods. */
  readonly target: string;
  /** The member that joins or leaves, once it has an ID. */
  readonly memberId?: HexId;
  /**
   * The pod that was permitted to join as `memberId`. If a different pod later starts with an empty volume, the member
   * may have run and lost its disk, so its ID must not be reused.
   *
   * In a rollout, this is the UID of the deleted pod, so that the operator can recognize the pod that replaces it.
   */
  readonly podUid?: string;
  readonly startedMs: number;
  /** Starts at 1, and increases each time that a learner is removed and a new one is added. */
  readonly attempt: number;
}
