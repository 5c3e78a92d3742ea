import type { Config } from "../config/config.ts";
import { MIN_RECORDS_TO_SAVE_INDEX } from "../../storage/backend/saved-index.ts";
import { hasMemoryLimit } from "../../lib/system/machine-memory.ts";
import { clientLimits } from "../../lib/memory/client-limits.ts";
import { LOG_TRIM_BYTES, storeLimits } from "../../lib/memory/limits.ts";
import type { NodeConfig } from "../../member/assembly/node-options.ts";
import { flushLimits } from "../../member/tasks/store/flush-limits.ts";
import { budgetedMemoryBytes } from "../listeners/budgeted-memory.ts";
import { peerDialWindowMs } from "../listeners/early-peers.ts";

const MEGABYTE = 1024 * 1024;
/** etcd's default, which applies if the TTL is 0. */
const DEFAULT_TOKEN_TTL_SECONDS = 300;

/** Derives the node's settings from the server configuration. */
export function nodeConfig(config: Config): NodeConfig {
  const memoryBytes = budgetedMemoryBytes(config.ioThreads);
  const limits = storeLimits(memoryBytes, hasMemoryLimit());
  const { logBytes, valueCacheBytes, dataMemoryBytes, maxBufferedBytes, pieceBytes, heldEventBytes } = limits;
  return {
    name: config.name,
    advertiseClientUrls: config.advertiseClientUrls.map((url) => url.text),
    cluster: {
      selfName: config.name,
      token: config.initialClusterToken,
      members: config.initialCluster.map(({ name, peerUrls }) => ({ name, peerUrls: peerUrls.map((url) => url.text) })),
    },
    clusterState: config.initialClusterState,
    forcesNewCluster: config.forceNewCluster,
    bootstrapDefragBytes: config.bootstrapDefragThresholdMegabytes * MEGABYTE || undefined,
    compatibility: config.compatibility,
    keepsClusterVersion: config.keepsClusterVersion,
    hasFastKeepAlive: config.featureGates.FastLeaseKeepAlive,
    prefersRevocations: config.featureGates.PriorityRequest,
    hasFastElection: config.featureGates.FastElection,
    appliesBeforeSync: config.featureGates.ApplyBeforeSync,
    hasEarlyCommit: config.featureGates.EarlyCommit,
    redirectsClients: config.featureGates.ClientRedirect,
    tickMs: config.heartbeatIntervalMs,
    electionTicks: Math.floor(config.electionTimeoutMs / config.heartbeatIntervalMs),
    preVote: config.preVote,
    peerDialWindowMs: peerDialWindowMs(config),
    snapshotCount: config.snapshotCount,
    snapshotCatchUpEntries: config.snapshotCatchupEntries,
    logBytes,
    logTrimBytes: LOG_TRIM_BYTES,
    quotaBytes: config.quotaBackendBytes,
    maxRequestBytes: config.maxRequestBytes,
    maxLearners: config.maxLearners,
    strictReconfigCheck: config.strictReconfigCheck,
    compactionBatchLimit: config.compactionBatchLimit,
    compactionPauseMs: config.compactionSleepIntervalMs,
    autoCompaction: autoCompaction(config),
    hasLeaseCheckpoints: config.featureGates.LeaseCheckpoint,
    persistLeaseCheckpoints: config.featureGates.LeaseCheckpointPersist,
    corruptCheckMs: config.corruptCheckTimeMs > 0 ? config.corruptCheckTimeMs : undefined,
    compactHashCheckMs: config.featureGates.CompactHashCheck ? config.compactHashCheckTimeMs : undefined,
    valueCacheBytes: config.valueCacheBytes || valueCacheBytes,
    dataMemoryBytes,
    pieceBytes,
    revisionBytes: limits.revisionBytes,
    flushLimits: { ...flushLimits(config.backendBatchIntervalMs, config.backendBatchLimit), maxBufferedBytes },
    rateWaitBytes: clientLimits(memoryBytes, 0, 0).responseBytes,
    heldEventBytes,
    savedIndexRecords: MIN_RECORDS_TO_SAVE_INDEX,
    simpleTokenTtlMs: (config.authTokenTtlSeconds || DEFAULT_TOKEN_TTL_SECONDS) * 1000,
  };
}

function autoCompaction({ autoCompaction: policy }: Config): NodeConfig["autoCompaction"] {
  switch (policy.mode) {
    case "off":
      return undefined;
    case "periodic":
      return policy;
    case "revision":
      return { mode: "revision", retention: policy.retentionRevisions };
  }
}
