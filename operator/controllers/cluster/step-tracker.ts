import type { Decision } from "../../plan/cluster/decision.ts";
import type { Step } from "../../plan/cluster/step.ts";

interface LastStep {
  readonly step: string;
  /** Why the step was not possible yet. */
  readonly waitReason?: string;
}

/**
 * Tracks each cluster's last step and why it was not possible yet. A step that the members keep rejecting is retried
 * many times. The tracker lets the controller log it once and show the members' response in the condition. It affects
 * only messages, never decisions.
 */
export class StepTracker {
  readonly #last = new Map<string, LastStep>();

  /** Returns the decision with the last wait reason appended to its message, if the step is the same as before. */
  withWaitReason(clusterUid: string, decision: Decision): Decision {
    const { step, waitReason } = this.#last.get(clusterUid) ?? {};
    if (waitReason === undefined || step !== JSON.stringify(decision.step)) return decision;
    return { ...decision, message: `${decision.message}: ${waitReason}` };
  }

  /** Records that a step is starting. Returns true if it differs from the last step. */
  recordStart(clusterUid: string, step: Step): boolean {
    const text = JSON.stringify(step);
    if (this.#last.get(clusterUid)?.step === text) return false;
    this.#last.set(clusterUid, { step: text });
    return true;
  }

  /** Records why a step is not possible yet. Returns true if the reason has changed. */
  recordWait(clusterUid: string, step: Step, waitReason: string): boolean {
    const isNew = this.#last.get(clusterUid)?.waitReason !== waitReason;
    this.#last.set(clusterUid, { step: JSON.stringify(step), waitReason });
    return isNew;
  }

  forget(clusterUid: string): void {
    this.#last.delete(clusterUid);
  }
}
