import type { Config } from "../config/config.ts";
import type { Clock } from "../kube/clock.ts";
import type { EventRecorder } from "../kube/event-recorder.ts";
import type { KubeClient } from "../kube/kube-client.ts";
import type { ClusterMetrics } from "../observability/cluster-metrics.ts";
import type { Logger } from "../observability/logger.ts";
import type { OperatorMetrics } from "../observability/operator-metrics.ts";

/** The shared components from which the controllers are built. */
export interface OperatorComponents {
  readonly config: Config;
  /** The namespace of the operator itself. */
  readonly namespace: string;
  /** The Kubernetes client. It rejects writes once this process has lost leadership. */
  readonly client: KubeClient;
  readonly events: EventRecorder;
  readonly logger: Logger;
  readonly metrics: OperatorMetrics;
  readonly clusterMetrics: ClusterMetrics;
  readonly clock: Clock;
  readonly random: () => number;
  /** Returns whether this process is currently the leader. Check it before changing anything outside Kubernetes. */
  readonly isLeader: () => boolean;
}

/** The controllers, which run while this process is the leader. */
export interface RunningControllers {
  /** Returns the reason why the controllers are not ready yet, for `/readyz`. Returns undefined once they are. */
  notReadyReason(): string | undefined;
  /**
   * Stops starting new work. Resolves when the work in progress has finished, or at the latest shortly after `graceMs`.
   */
  stop(graceMs: number): Promise<void>;
}
