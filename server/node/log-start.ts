import type { Recovered } from "../data-dir/recovered.ts";
import type { LogStart } from "../ports/log.ts";
import type { NodeConfig } from "./node-options.ts";

/** Returns the settings and the recovered state with which the Raft log starts. */
export function logStart(config: NodeConfig, recovered: Recovered, requestTimeoutMs: number): LogStart {
  const { selfId, clusterId, replica, peers, isFirstStart, log, logIdentity, removalMarker } = recovered;
  const { tickMs, electionTicks, preVote, peerDialWindowMs } = config;
  const { members, removedIds } = replica.machine.membership;
  return {
    selfId,
    clusterId,
    tickMs,
    electionTicks,
    preVote,
    hasFastElection: config.hasFastElection,
    peerDialWindowMs,
    appliesBeforeSync: config.appliesBeforeSync,
    hasEarlyCommit: config.hasEarlyCommit,
    redirectsClients: config.redirectsClients,
    members,
    removedIds,
    isFirstStart,
    catchUpBytes: config.logBytes,
    catchUpEntries: config.snapshotCatchUpEntries,
    requestTimeoutMs,
    initialPeers: peers,
    recovered: log,
    dataOrigin: logIdentity.origin,
    logId: logIdentity.logId,
    pastRemoval: removalMarker.pastRemoval,
    refutedReporters: removalMarker.refuted,
  };
}
