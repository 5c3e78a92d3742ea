import type { EndpointClients } from "../etcd/endpoint-clients.ts";
import type { PeerRequest } from "../etcd/peer-request.ts";
import type { PermitSigner } from "../etcd/permit-signer.ts";
import type { ExpiringCache } from "../kube/expiring-cache.ts";
import type { Applier } from "../kube/applier.ts";
import type { Clock } from "../kube/clock.ts";
import type { EventRecorder } from "../kube/event-recorder.ts";
import type { KubeClient } from "../kube/kube-client.ts";
import type { ClusterMetrics } from "../observability/cluster-metrics.ts";
import type { Logger } from "../observability/logger.ts";
import type { Platform } from "../resources/platform.ts";
import type { Informers } from "./informers.ts";

/** The dependencies that all controllers share. */
export interface ControllerDependencies {
  readonly client: KubeClient;
  readonly informers: Informers;
  readonly applier: Applier;
  readonly events: EventRecorder;
  /** The etcd clients for members. Their connections are reused across reconciles. */
  readonly members: EndpointClients;
  /** Sends a request to a pod's peer port. */
  readonly requestPeer: PeerRequest;
  /** The Kvorum version of each pod by its UID. It cannot change during a pod's lifetime, so it never expires. */
  readonly podVersions: ExpiringCache<string>;
  readonly signer: PermitSigner;
  readonly platform: Platform;
  /** A store that was created before this time comes from a release that did not check where its credentials go. */
  readonly checksStoresSinceMs: number;
  readonly clusterMetrics: ClusterMetrics;
  readonly logger: Logger;
  readonly clock: Clock;
  /** Whether this operator holds the leader lease. Check it before changing anything outside Kubernetes. */
  readonly isLeader: () => boolean;
}
