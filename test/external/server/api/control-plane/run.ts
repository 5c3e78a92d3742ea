import { seededRandom, type Random } from "#/server/lib/base/prng.ts";
import type { Cluster } from "#/test/support/members/cluster.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { ControlPlane } from "./start-control-plane.ts";
import type { KubeApi } from "./kube-api.ts";
import { metricValues } from "./metric-values.ts";
import { ObjectChurn } from "./object-churn.ts";
import { ResourceWatcher } from "./resource-watcher.ts";
import { ScalingRounds } from "./scaling-rounds.ts";
import { SimulatedNodes } from "./simulated-nodes.ts";
import { WATCHED_RESOURCES, type WatchedResource } from "./watched-resources.ts";
import { WriteTimes } from "./write-times.ts";

const NAMESPACES = { scaled: "scaled", churn: "churn" } as const;
const NAMESPACE_TIMEOUT_MS = 60_000;
const WRITERS = 8;
const OBJECTS_PER_WRITER = 40;
const WRITER_PAUSE_MS = 150;

/** The duration, size and intervals of a run. */
export interface RunOptions {
  readonly minutes: number;
  readonly deployments: number;
  readonly rounds: number;
  /** The maximum number of replicas of one deployment. */
  readonly replicas: number;
  readonly nodes: number;
  readonly compactionMs: number;
  readonly seed: number;
}

/** The components of a run, from its start until it is verified. */
export interface Run {
  readonly options: RunOptions;
  readonly cluster: Cluster;
  readonly plane: ControlPlane;
  readonly watchers: readonly ResourceWatcher[];
  readonly nodes: SimulatedNodes;
  readonly scaling: ScalingRounds;
  readonly churn: ObjectChurn;
  readonly times: WriteTimes;
  /** The number of times that each watch cache had been initialized before the first member was killed. */
  readonly cachesAtStart: ReadonlyMap<string, number>;
}

/**
 * Creates the nodes, the namespaces, deployments of size 0 and a watcher for every resource. No member is killed yet.
 */
export async function prepareRun(options: RunOptions, cluster: Cluster, plane: ControlPlane): Promise<Run> {
  const { api } = plane;
  const nodes = new SimulatedNodes(api, options.nodes);
  // Use two generators, so that the number of watches does not affect the deployment sizes.
  const [sizeRandom, watchTimeoutRandom] = [seededRandom(options.seed), seededRandom(options.seed + 1)];
  const watchers = WATCHED_RESOURCES.map((resource) => createWatcher(api, resource, watchTimeoutRandom, nodes));
  for (const watcher of watchers) watcher.start();
  for (const name of Object.values(NAMESPACES)) {
    await api.call("POST", "/api/v1/namespaces", { body: { metadata: { name } } });
  }
  await nodes.start();
  await waitUntil(
    "pods can be created",
    async () =>
      (await api.call("GET", `/api/v1/namespaces/${NAMESPACES.scaled}/serviceaccounts/default`)).metadata.name,
    { timeoutMs: NAMESPACE_TIMEOUT_MS },
  );
  const times = new WriteTimes();
  const scaling = new ScalingRounds({ api, namespace: NAMESPACES.scaled, random: sizeRandom, times: new WriteTimes() });
  await scaling.create(options.deployments);
  await scaling.settled();
  const churn = new ObjectChurn({
    api,
    namespace: NAMESPACES.churn,
    seed: options.seed,
    writers: WRITERS,
    objectsPerWriter: OBJECTS_PER_WRITER,
    pauseMs: WRITER_PAUSE_MS,
    times,
  });
  return {
    options,
    cluster,
    plane,
    watchers,
    nodes,
    scaling,
    churn,
    times,
    cachesAtStart: await cacheInitializationCounts(api),
  };
}

function createWatcher(api: KubeApi, resource: WatchedResource, random: Random, nodes: SimulatedNodes) {
  const onObject = (...[pod, isDeleted]: Parameters<SimulatedNodes["observe"]>): void => nodes.observe(pod, isDeleted);
  return new ResourceWatcher(api, resource, { random, ...(resource.name === "pods" && { onObject }) });
}

/** Returns the number of times that each of the API server's watch caches has been initialized. */
export async function cacheInitializationCounts(api: KubeApi): Promise<ReadonlyMap<string, number>> {
  return metricValues(await api.text("GET", "/metrics"), "apiserver_watch_cache_initializations_total");
}
