import type { CheckResult } from "../../api/services/admin/health-checks.ts";
import { hexId, type NodeId } from "../../lib/base/ids.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import { pause } from "../../lib/ports/pause.ts";

/** The longest that missing links keep a member unready. It outlasts the 30 s for which Kubernetes' DNS caches. */
export const MAX_LINK_WAIT_MS = 40_000;
/**
 * How long a terminating pod keeps accepting connections. The kubelet sends SIGTERM while the nodes still route the
 * Service to the pod, and kube-proxy updates a node's rules at most once a second.
 */
export const SERVICE_EXIT_MS = 3000;

/**
 * Decides when a member's pod may enter the client Service, and how long it takes to leave it.
 *
 * A restarted member can serve as soon as it reaches the leader. If it became ready then, the PodDisruptionBudget would
 * allow the leader's eviction, although the followers might be unable to reach each other and elect a successor.
 */
export class ServicePresence {
  readonly #clock: Clock;
  #firstCheckMs: number | undefined;
  #mayHaveEntered = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * The readiness check of a running voter, given the live voters to which it has no link yet. Once it has passed, it
   * always passes, so that a peer's failure never takes this member out of the Service.
   */
  checkLinks(unlinkedVoters: readonly NodeId[]): CheckResult {
    const nowMs = this.#clock.monotonicMs();
    this.#firstCheckMs ??= nowMs;
    this.#mayHaveEntered ||= unlinkedVoters.length === 0 || nowMs - this.#firstCheckMs >= MAX_LINK_WAIT_MS;
    if (this.#mayHaveEntered) return { isHealthy: true, reason: "" };
    return { isHealthy: false, reason: `not linked to these voters yet: ${unlinkedVoters.map(hexId).join(", ")}` };
  }

  /** Waits until the Service sends no more connections to this terminating pod. A pod that was never ready gets none. */
  async waitForExit(): Promise<void> {
    if (this.#mayHaveEntered) await pause(this.#clock, SERVICE_EXIT_MS);
  }
}
