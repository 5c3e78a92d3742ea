import type { HexId } from "../hex-id.ts";

/** A member's hold on automatic compaction, as its identity reports it or as the operator requests it. */
export interface CompactionHold {
  readonly podUid: string;
  readonly etcdClusterId: HexId;
  /** A member accepts only a higher number than the one that it reports, so that no request can be replayed. */
  readonly sequence: number;
  /** Automatic compaction keeps the history after this revision. Without it, nothing is held. */
  readonly revision?: number | undefined;
  /** The last revision that the partner's archives are known to have. The member only keeps it for the operator. */
  readonly partnerRevision?: number | undefined;
}
