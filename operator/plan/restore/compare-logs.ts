import type { TailVolume } from "../../types/restore/archive-tail.ts";
import { majority } from "../cluster/quorum.ts";

/** The members whose volumes a stopped cluster has left. */
export interface Membership {
  readonly voters: number;
  /** The volumes that may belong to no voter. It is unknown which ones they are. */
  readonly others: number;
}

/** The end of one member's log. */
type Log = Required<Pick<TailVolume, "ordinal" | "logTerm" | "logRevision">>;

/**
 * Returns a revision that no acknowledged write exceeds. Such a write is in the logs of a majority of the voters, and
 * a log that was not read may have any write. Returns Infinity if those logs alone are a majority.
 */
export function acknowledgedLimit(volumes: readonly TailVolume[], { voters, others }: Membership): number {
  const logs = newestFirst(volumes);
  const unread = Math.max(0, voters + others - logs.length);
  return logs[majority(voters) - unread - 1]?.logRevision ?? Infinity;
}

/**
 * Returns the highest revision that the logs prove to be committed, with a member that has it. An entry is committed
 * once a majority has stored it in the term of its leader (Raft thesis 3.6.2). Logs that end in the same term are
 * prefixes of that leader's log, so their revisions can be compared.
 */
export function committedEnd(
  volumes: readonly TailVolume[],
  { voters, others }: Membership,
): { readonly ordinal: number; readonly committedRevision: number } | undefined {
  const logs = newestFirst(volumes);
  const end = logs.find(
    ({ logTerm, logRevision }) =>
      logs.filter((log) => log.logTerm === logTerm && log.logRevision >= logRevision).length >=
      majority(voters) + others,
  );
  return end && { ordinal: end.ordinal, committedRevision: end.logRevision };
}

/** Returns each member's log once, sorted by descending revision. */
function newestFirst(volumes: readonly TailVolume[]): readonly Log[] {
  return volumes
    .flatMap(({ ordinal, logTerm, logRevision, committedRevision }) =>
      logTerm === undefined || logRevision === undefined || committedRevision !== undefined
        ? []
        : [{ ordinal, logTerm, logRevision }],
    )
    .toSorted((a, b) => b.logRevision - a.logRevision);
}
