import type { LogStart } from "../../lib/ports/log.ts";
import type { MemoryStorage } from "../raft/memory-storage.ts";
import type { RaftConfig } from "../raft/raft-config.ts";
import { RawNode } from "../raft/raw-node.ts";
import { appendWindowBytes } from "./append-window.ts";
import { raftStorage } from "./raft-storage.ts";
import type { LogBacklog } from "./log-backlog.ts";

/** etcd's Raft limits: the bytes per append message, and the messages in flight to one follower. */
const MAX_SIZE_PER_MESSAGE = 1024 * 1024;
const MAX_INFLIGHT_MESSAGES = 512;
/** The maximum total size of the entries that are applied while the WAL has yet to sync them. */
const MAX_UNSYNCED_APPLIED_BYTES = 8 * 1024 * 1024;

/** Creates the Raft node with the settings that a member uses. */
export function makeRaft(
  options: LogStart & Pick<RaftConfig, "random" | "cannotApply" | "isCatchingUp" | "earlyCommit">,
  log: MemoryStorage,
  backlog: LogBacklog,
): RawNode {
  const { selfId, electionTicks, preVote, recovered, random, cannotApply, isCatchingUp } = options;
  const windowBytes = appendWindowBytes(options.catchUpBytes);
  return new RawNode({
    id: selfId,
    electionTicks,
    heartbeatTicks: 1,
    storage: raftStorage(log, backlog, recovered.confState),
    applied: recovered.appliedIndex,
    asyncStorageWrites: true,
    maxSizePerMessage: MAX_SIZE_PER_MESSAGE,
    maxCommittedSizePerReady: 0,
    maxUnstableApplySize: options.appliesBeforeSync ? MAX_UNSYNCED_APPLIED_BYTES : 0,
    // The size of the unapplied entries in a leader's log. Further proposals wait, subject to their deadlines.
    maxUncommittedEntriesSize: 2 * windowBytes,
    maxInflightMessages: MAX_INFLIGHT_MESSAGES,
    maxInflightBytes: windowBytes,
    checkQuorum: true,
    preVote,
    readOnly: "safe",
    disableProposalForwarding: false,
    disableConfChangeValidation: false,
    stepDownOnRemoval: true,
    random,
    cannotApply,
    isCatchingUp,
    earlyCommit: options.hasEarlyCommit ? options.earlyCommit : undefined,
  });
}
