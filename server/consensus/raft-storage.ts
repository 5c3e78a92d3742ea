import type { Index } from "../base/ids.ts";
import type { RecoveredLog } from "../ports/log.ts";
import type { ConfState, Entry } from "../proto/raft-message.ts";
import { MemoryStorage } from "../raft/memory-storage.ts";
import type { Storage } from "../raft/storage.ts";
import type { LogBacklog } from "./log-backlog.ts";

/** The log in memory, as recovered. */
export function logInMemory({ snapshot, entries, hardState, appliedIndex }: RecoveredLog): MemoryStorage {
  const log = new MemoryStorage();
  if (snapshot) log.applySnapshot({ data: undefined, metadata: snapshot });
  log.append(entries);
  // Now, while no peer waits: the first entry that is applied would have all of them copied in one turn.
  log.pack(appliedIndex);
  // What has been applied was committed, even if the WAL's last word on that is older.
  log.setHardState({ ...hardState, commit: Math.max(hardState.commit, appliedIndex) });
  return log;
}

/**
 * The same log as raft starts from it. Raft takes up at the applied index, not at the log's beginning, so it gets
 * the configuration as of there: a change between the two was judged when it was applied and must not be judged again.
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

/** What follows an index and the last snapshot, from the first entry on: as many as `maxBytes` hold, but at least one if there is one. */
export function entriesAfter(log: MemoryStorage, after: Index, maxBytes: number): readonly Entry[] {
  const from = Math.max(after, log.snapshot().metadata.index) + 1;
  const end = log.lastIndex() + 1;
  return from < end ? (log.entries(from, end, maxBytes) ?? []) : [];
}
