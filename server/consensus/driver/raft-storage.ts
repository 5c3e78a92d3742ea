import type { Index } from "../../lib/base/ids.ts";
import type { RecoveredLog } from "../../lib/ports/log.ts";
import type { ConfState, Entry } from "../../lib/proto/raft-message.ts";
import { MemoryStorage } from "../raft/memory-storage.ts";
import type { Storage } from "../raft/storage.ts";
import type { LogBacklog } from "./log-backlog.ts";

/** Builds the in-memory log from the recovered state. */
export function buildInMemoryLog({ snapshot, entries, hardState, appliedIndex }: RecoveredLog): MemoryStorage {
  const log = new MemoryStorage();
  if (snapshot) log.applySnapshot({ data: undefined, metadata: snapshot });
  log.append(entries);
  // Move the applied entries into packed pages now, while no peer is waiting. Otherwise the next applied entry would
  // cause all of them to be copied in one event-loop iteration.
  log.pack(appliedIndex);
  // Applied entries are committed, even if the commit index in the WAL is older.
  log.setHardState({ ...hardState, commit: Math.max(hardState.commit, appliedIndex) });
  return log;
}

/**
 * Returns the storage that Raft reads. It combines the in-memory log with the backlog, which reads older entries from
 * the WAL. Raft resumes at the applied index, so it gets the configuration as of that index. Earlier membership
 * changes were validated when they were applied, and must not be validated again.
 */
export function raftStorage(log: MemoryStorage, backlog: LogBacklog, confState: ConfState | undefined): Storage {
  return {
    initialState: () => {
      const initial = log.initialState();
      return { hardState: initial.hardState, confState: confState ?? initial.confState };
    },
    entries: (lo, hi, maxSize) => log.entries(lo, hi, maxSize) ?? backlog.entries(lo, hi, maxSize),
    term: (index) => log.term(index) ?? backlog.term(index),
    firstIndex: () => backlog.firstIndex ?? log.firstIndex(),
    lastIndex: () => log.lastIndex(),
    snapshot: () => log.snapshot(),
  };
}

/**
 * Returns the entries that follow both `after` and the last snapshot, in order, up to `maxBytes`. It returns at least
 * one entry if there is any.
 */
export function entriesAfter(log: MemoryStorage, after: Index, maxBytes: number): readonly Entry[] {
  const from = Math.max(after, log.snapshot().metadata.index) + 1;
  const end = log.lastIndex() + 1;
  return from < end ? (log.entries(from, end, maxBytes) ?? []) : [];
}
