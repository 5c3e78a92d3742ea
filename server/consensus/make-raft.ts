import type { LogStart } from "../ports/log.ts";
import type { MemoryStorage } from "../raft/memory-storage.ts";
import type { RaftConfig } from "../raft/raft-config.ts";
import { RawNode } from "../raft/raw-node.ts";
import { raftStorage } from "./raft-storage.ts";
import type { LogBacklog } from "./log-backlog.ts";

/** etcd's raft settings: bytes per append message, messages in flight to one follower. */
const MAX_SIZE_PER_MESSAGE = 1024 * 1024;
const MAX_INFLIGHT_MESSAGES = 512;
/** Bytes that a leader has in its log and that are not applied yet; what comes then waits, with its deadline. */
const MAX_UNCOMMITTED_BYTES = 128 * 1024 * 1024;

/** Raft with the settings that a member runs it with. */
export function makeRaft(
  options: LogStart & Pick<RaftConfig, "random" | "lacksJointConsensus" | "isCatchingUp">,
  log: MemoryStorage,
  backlog: LogBacklog,
): RawNode {
  const { selfId, electionTicks, preVote, recovered, random, lacksJointConsensus, isCatchingUp } = options;
  return new RawNode({
    id: selfId,
    electionTicks,
    heartbeatTicks: 1,
    storage: raftStorage(log, backlog, recovered.confState),
    applied: recovered.appliedIndex,
    asyncStorageWrites: true,
    maxSizePerMessage: MAX_SIZE_PER_MESSAGE,
    maxCommittedSizePerReady: 0,
    maxUncommittedEntriesSize: MAX_UNCOMMITTED_BYTES,
    maxInflightMessages: MAX_INFLIGHT_MESSAGES,
    maxInflightBytes: 0,
    checkQuorum: true,
    preVote,
    readOnly: "safe",
    disableProposalForwarding: false,
    disableConfChangeValidation: false,
    stepDownOnRemoval: true,
    random,
    lacksJointConsensus,
    isCatchingUp,
  });
}
