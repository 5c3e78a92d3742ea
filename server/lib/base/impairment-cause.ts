/** The reasons why a running member cannot serve its clients, although other members may. */
export const IMPAIRMENT_CAUSES = {
  "no-leader": "it hears from no leader",
  "no-quorum": "it is the leader and hears from no quorum",
  "wal-stalled": "its disk does not complete a write to the WAL",
  "store-stalled": "its store does not complete a read or a write",
} as const;

export type ImpairmentCause = keyof typeof IMPAIRMENT_CAUSES;
