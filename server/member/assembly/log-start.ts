import type { Recovered } from "../data-dir/recovered.ts";
import type { LogStart } from "../../lib/ports/log.ts";
import { requestTimeoutMs, type NodeConfig } from "./node-options.ts";

/** Returns the settings and the recovered state with which the Raft log starts. */
export function logStart(config: NodeConfig, recovered: Recovered): LogStart {
  const { selfId, clusterId, replica, peers, isFirstStart, log, logIdentity, removalMarker } = recovered;
  const { members, removedIds } = replica.machine.membership;
  return {
    ...config,
    selfId,
    clusterId,
    members,
    removedIds,
    isFirstStart,
    catchUpBytes: config.logBytes,
    catchUpEntries: config.snapshotCatchUpEntries,
    requestTimeoutMs: requestTimeoutMs(config),
    initialPeers: peers,
    recovered: log,
    dataOrigin: logIdentity.origin,
    logId: logIdentity.logId,
    pastRemoval: removalMarker.pastRemoval,
    refutedReporters: removalMarker.refuted,
  };
}
