import type { Fault } from "../../lib/base/domain-error.ts";

/** Counters for proposals, reads, snapshot installs and promotions since the process started. */
export class ConsensusStats {
  pendingProposals: () => number = () => 0;
  failedProposals = 0;
  repeatedProposals = 0;
  slowReads = 0;
  failedReads = 0;
  snapshotsInstalling = 0;
  promotions = 0;
  readonly failedPromotions = new Map<Fault, number>();

  onPromotionFailed(fault: Fault): void {
    this.failedPromotions.set(fault, (this.failedPromotions.get(fault) ?? 0) + 1);
  }
}
