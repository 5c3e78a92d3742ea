import type { Index, NodeId, Term } from "#/server/lib/base/ids.ts";
import type { RecoveredLog } from "#/server/lib/ports/log.ts";
import type { ConfState, Entry } from "#/server/lib/proto/raft-message.ts";
import type { Wal } from "#/server/storage/wal/wal.ts";
import { Violation } from "./history.ts";

/** The entries that a member's WAL has reported as synced, or that the member has recovered from it. */
interface SyncedLog {
  /** The terms of the entries, by index. */
  readonly terms: Term[];
  /** The index of the last snapshot, which holds only committed entries. */
  snapshotIndex: Index;
}

/** Checks that the disks of a quorum hold each entry at the moment when the first member treats it as committed. */
export class DurabilityChecker {
  readonly #logs = new Map<NodeId, SyncedLog>();
  #checkedIndex: Index = 0;
  count = 0;

  /** Follows the syncs of a starting member's WAL. */
  observe(id: NodeId, wal: Wal, { entries, snapshot }: RecoveredLog): void {
    const log: SyncedLog = { terms: [], snapshotIndex: snapshot?.index ?? 0 };
    this.#logs.set(id, log);
    store(log, entries);
    const append = wal.append.bind(wal);
    wal.append = (records) => {
      const written = append(records);
      const onSynced = (): void => {
        log.snapshotIndex = Math.max(log.snapshotIndex, records.snapshot?.index ?? 0);
        store(log, records.entries);
      };
      if (records.sync) written.then(onSynced, () => undefined);
      return written;
    };
  }

  /**
   * Checks newly committed entries. A configuration takes effect when it is applied, so the commit may rest on any of
   * the given ones.
   */
  check(memberName: string, entries: readonly Entry[], configurations: () => readonly ConfState[]): void {
    for (const { index, term } of entries) {
      // The entries of the first term are the initial members, which every member writes by itself.
      if (index <= this.#checkedIndex || term === 1) continue;
      this.#checkedIndex = index;
      this.count++;
      const holds = (id: NodeId): boolean => {
        const log = this.#logs.get(id);
        return log !== undefined && (log.terms[index] === term || log.snapshotIndex >= index);
      };
      const isMajority = (voters: readonly NodeId[]): boolean => 2 * voters.filter(holds).length > voters.length;
      const isQuorum = ({ voters, votersOutgoing }: ConfState): boolean =>
        isMajority(voters) && (votersOutgoing.length === 0 || isMajority(votersOutgoing));
      if (!configurations().some(isQuorum))
        throw new Violation(`${memberName} commits entry ${index} of term ${term}, which no quorum has synced`);
    }
  }
}

function store({ terms }: SyncedLog, entries: readonly Entry[]): void {
  if (entries[0]) terms.length = entries[0].index;
  for (const { index, term } of entries) terms[index] = term;
}
