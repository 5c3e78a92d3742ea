import type { HardState, Snapshot } from "#/server/lib/proto/raft-message.ts";
import { MemoryStorage } from "#/server/consensus/raft/memory-storage.ts";

/**
 * A member's disk. When Raft requests a snapshot to send, the disk returns the application's latest state. That
 * snapshot can be temporarily unavailable.
 */
export class SimulatedStorage extends MemoryStorage {
  /** Returns a snapshot of the application's latest state, or undefined if it is unavailable. */
  latest: () => Snapshot | undefined = () => undefined;

  /** The state from which a restart begins. */
  get durable(): Snapshot {
    return super.snapshot();
  }

  override snapshot(): Snapshot {
    return this.latest() as Snapshot; // the interface allows undefined, but MemoryStorage never returns it
  }

  /** Persists the application's state at this snapshot, so that a restart begins from it. */
  checkpoint({ metadata, data }: Snapshot): void {
    if (!this.createSnapshot(metadata.index, metadata.confState, data)) return;
    this.setHardState(this.initialState().hardState);
  }

  /** After a restart, the applied index must not be ahead of the commit index, even if an older write ends later. */
  override setHardState(hardState: HardState): void {
    super.setHardState({ ...hardState, commit: Math.max(hardState.commit, this.durable.metadata.index) });
  }
}
