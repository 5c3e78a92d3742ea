import { externalSamples } from "../controllers/backup/backup-sample.ts";
import { Controllers } from "../controllers/controllers.ts";
import { Informers } from "../controllers/informers.ts";
import { OPERATOR_VERSION } from "../config/version.ts";
import { EndpointClients } from "../etcd/endpoint-clients.ts";
import { peerRequest } from "../etcd/peer-request.ts";
import { generatePermitKey, PermitSigner } from "../etcd/permit-signer.ts";
import { ExpiringCache } from "../kube/expiring-cache.ts";
import { Applier } from "../kube/applier.ts";
import { checksStoresSince } from "../kube/checks-stores-since.ts";
import { LEASE_NAME } from "../types/names.ts";
import { permitKey } from "../kube/permit-key.ts";
import { podNamespace } from "./in-cluster-connection.ts";
import type { OperatorComponents, RunningControllers } from "./operator-components.ts";

/** Beyond this many pods, the oldest cached version is dropped, and requested again. */
const MAX_POD_VERSIONS = 4_096;

/**
 * Starts the controllers. It is called once, when this process has become the leader. It first obtains the key for
 * signing permits, with which the operator allows a pod to start a member on its volume.
 */
export async function startControllers(components: OperatorComponents): Promise<RunningControllers> {
  const { config, namespace, client, events, logger, metrics, clusterMetrics, clock, random, isLeader } = components;
  const ownMetadata = { labels: config.ownLabels, annotations: config.ownAnnotations };
  const signer = new PermitSigner(await permitKey(client, namespace, generatePermitKey, ownMetadata));
  const lease = { namespace: config.leaderElectionNamespace || namespace, name: LEASE_NAME };
  const checksStoresSinceMs = config.leaderElect
    ? await checksStoresSince(client, lease, clock.unixMs())
    : clock.unixMs();
  const ownNamespace = await podNamespace();
  if (ownNamespace === undefined)
    logger.warn(
      "the operator is not running in a pod: existing NetworkPolicies are not updated, and new clusters get none",
    );
  const informers = new Informers({
    client,
    namespaces: config.watchNamespaces.length > 0 ? config.watchNamespaces : undefined,
    resyncPeriodMs: config.resyncPeriod,
    clock,
    random,
    onProblem: (kind, problem, error) => {
      metrics.recordWatchProblem(kind);
      logger.warn(problem, { kind, error });
    },
  });
  clusterMetrics.setExternalSampleSource(() => externalSamples({ informers }));
  const controllers = new Controllers(
    {
      client,
      informers,
      applier: new Applier(client),
      events,
      members: new EndpointClients(clock),
      requestPeer: peerRequest,
      podVersions: new ExpiringCache(Infinity, MAX_POD_VERSIONS),
      signer,
      platform: {
        image: config.image,
        version: OPERATOR_VERSION,
        podNamespace: ownNamespace,
        assignsUserIds: config.assignedUserIds,
        clusterDomain: config.clusterDomain,
        permitPublicKey: signer.publicKey,
      },
      checksStoresSinceMs,
      clusterMetrics,
      logger,
      clock,
      isLeader,
    },
    { concurrency: config.concurrency, metrics, random },
  );
  // Start in the background. Meanwhile, /readyz reports that the caches are still syncing.
  controllers.start().catch((error: unknown) => {
    throw error;
  });
  return controllers;
}
