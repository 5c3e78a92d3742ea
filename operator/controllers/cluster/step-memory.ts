import type { Decision } from "../../plan/cluster/decision.ts";
import type { Step } from "../../plan/cluster/step.ts";

interface Remembered {
  readonly step: string;
  /** Why it was not possible yet. */
  readonly why?: string;
}

/**
 * Remembers each cluster's last step and why it was not possible yet. A step that the members keep rejecting is retried
 * many times. This memory lets the controller log it once and show the members' response in the condition. It affects
 * only messages, never decisions.
 */
export class StepMemory {
  readonly #last = new Map<string, Remembered>();

  /** The decision with the reason for which the same step was not possible before. */
  explained(clusterUid: string, decision: Decision): Decision {
    const { step, why } = this.#last.get(clusterUid) ?? {};
    if (why === undefined || step !== JSON.stringify(decision.step)) return decision;
    return { ...decision, message: `${decision.message}: ${why}` };
  }

  /** Notes that a step is begun; whether that is news. */
  begins(clusterUid: string, step: Step): boolean {
    const text = JSON.stringify(step);
    if (this.#last.get(clusterUid)?.step === text) return false;
    this.#last.set(clusterUid, { step: text });
    return true;
  }

  /** Notes why a step is not possible yet; whether that is news. */
  waits(clusterUid: string, step: Step, why: string): boolean {
    const isNews = this.#last.get(clusterUid)?.why !== why;
    this.#last.set(clusterUid, { step: JSON.stringify(step), why });
    return isNews;
  }

  forget(clusterUid: string): void {
    this.#last.delete(clusterUid);
  }
}
