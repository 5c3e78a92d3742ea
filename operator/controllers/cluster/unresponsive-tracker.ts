import { MEMBER_CONTAINER } from "../../types/names.ts";
import type { StoredPod } from "./cluster-objects.ts";

/**
 * Tracks how long each pod has been unresponsive although its container is running.
 *
 * It uses the operator's own clock, because the clocks of the API server and the kubelets may differ from it. Time
 * before the container runs, such as a slow image pull, does not count. A restarted operator counts from zero.
 */
export class UnresponsiveTracker {
  /** Keyed by cluster UID, then by pod UID. */
  readonly #clusters = new Map<string, ReadonlyMap<string, number>>();

  /**
   * Records which of a cluster's pods failed their latest probe. Returns the time at which each became unresponsive, by
   * pod UID.
   */
  update(clusterUid: string, unresponsive: readonly StoredPod[], nowMs: number): ReadonlyMap<string, number> {
    const previous = this.#clusters.get(clusterUid);
    const uids = unresponsive.filter(isRunning).map(({ metadata }) => metadata.uid);
    const current = new Map(uids.map((uid) => [uid, previous?.get(uid) ?? nowMs]));
    this.#clusters.set(clusterUid, current);
    return current;
  }

  forget(clusterUid: string): void {
    this.#clusters.delete(clusterUid);
  }
}

function isRunning({ status }: StoredPod): boolean {
  return status?.containerStatuses?.find(({ name }) => name === MEMBER_CONTAINER)?.state?.running !== undefined;
}
