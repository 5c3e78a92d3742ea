import type { StateMachineOptions } from "../../state/apply/state-machine.ts";
import { Node } from "./node.ts";
import { DEFAULT_QUOTA_BYTES, type NodeConfig, type NodeDependencies } from "./node-options.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import { NodeStats } from "../tasks/node-stats.ts";
import { recover } from "../data-dir/recover.ts";
import type { Recovered } from "../data-dir/recovered.ts";

/**
 * Starts a member: recovers its state and connects it to its peers. The member then participates in Raft, but may not
 * have a leader yet.
 */
export async function startNode(config: NodeConfig, dependencies: NodeDependencies): Promise<Node> {
  const { clock } = dependencies;
  const stats = dependencies.stats ?? new NodeStats({ nowMs: () => clock.monotonicMs() });
  const { cluster, clusterState, forcesNewCluster } = config;
  const machine = { ...machineOptions(config), stats: stats.mvcc };
  stats.catchUp.begin("LoadingStore");
  const recovered = await recover({
    ...dependencies,
    calls: dependencies.createPeerCalls(undefined),
    machine,
    cluster,
    clusterState,
    forcesNewCluster,
    onLoaded: (bytes) => stats.catchUp.add("LoadingStore", bytes),
  }).finally(() => stats.catchUp.end("LoadingStore"));
  try {
    await defragmentAtStart(recovered, config, dependencies, stats);
    await dependencies.beforeParticipating?.({ selfId: recovered.selfId, clusterId: recovered.clusterId });
  } catch (error) {
    await closeRecovered(recovered);
    throw error;
  }
  return new Node(config, { ...dependencies, stats }, recovered, { ...machine, memberId: recovered.selfId });
}

/**
 * Defragments the store before any client is served, so that no request waits for it
 * (--bootstrap-defrag-threshold-megabytes).
 */
async function defragmentAtStart(
  { replica: { machine, store } }: Recovered,
  { bootstrapDefragBytes: threshold }: Pick<NodeConfig, "bootstrapDefragBytes">,
  { logger }: Pick<NodeDependencies, "logger">,
  { catchUp }: NodeStats,
): Promise<void> {
  if (threshold === undefined) return;
  const { dbSize, dbSizeInUse } = machine.sizes;
  const fields = {
    "current-db-size-bytes": dbSize,
    "current-db-size-in-use-bytes": dbSizeInUse,
    "experimental-bootstrap-defrag-threshold-bytes": threshold,
  };
  if (dbSize - dbSizeInUse < threshold) {
    logger.info("Skipping defragmentation", fields);
    return;
  }
  catchUp.begin("Defragmenting");
  try {
    await store.compact((bytes) => catchUp.add("Defragmenting", bytes));
  } catch (error) {
    if (!(error instanceof DiskError && error.isFull)) throw error;
    logger.error("failed to defragment", { error: error.message });
    return;
  } finally {
    catchUp.end("Defragmenting");
  }
  machine.defragment();
  logger.info("finished defragmenting directory", { ...fields, "current-db-size-bytes": machine.sizes.dbSize });
}

async function closeRecovered({ wal, replica, lock }: Recovered): Promise<void> {
  await wal.close();
  await replica.store.close();
  await lock.release();
}

function machineOptions(config: NodeConfig): Omit<StateMachineOptions, "memberId"> {
  return {
    quotaBytes: config.quotaBytes === 0 ? DEFAULT_QUOTA_BYTES : config.quotaBytes,
    compatibility: config.compatibility,
    maxLearners: config.maxLearners,
    // This is etcd's minimum TTL, which lets a lease survive a leader election.
    minLeaseTtlSeconds: Math.ceil((1.5 * config.tickMs * config.electionTicks) / 1000),
    valueCacheBytes: config.valueCacheBytes,
    dataMemoryBytes: config.dataMemoryBytes,
    pieceBytes: config.pieceBytes,
    persistLeaseCheckpoints: config.persistLeaseCheckpoints,
  };
}
