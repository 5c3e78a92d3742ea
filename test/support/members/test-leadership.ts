import { Leadership } from "#/server/consensus/driver/leadership.ts";

/** Stands in for a `LeaderConfirmation`. A test sets its fields, and a quorum responds at once unless it replaces `confirm`. */
export class FakeConfirmation {
  isOverdue = false;
  ageMs = 0;
  confirm = (): Promise<void> => Promise.resolve();
  #onRecovered: (sinceMs: number) => void = () => undefined;

  onRecovered(listener: (sinceMs: number) => void): void {
    this.#onRecovered = listener;
  }

  onLeaderChanged(): void {}

  /** Confirms the leader after a pause that began at `sinceMs`. */
  recover(sinceMs: number): void {
    this.isOverdue = false;
    this.#onRecovered(sinceMs);
  }
}

/** A `Leadership` in a process that never pauses. Every update starts a term, and applies its first entry. */
export class TestLeadership extends Leadership {
  #term = 0;

  constructor(confirmation = new FakeConfirmation()) {
    super({ check: () => undefined, onPause: () => undefined } as never, confirmation as never);
  }

  override update(leader: bigint, isLeader: boolean, nowMs: number): void {
    super.update(leader, isLeader, nowMs, ++this.#term);
    this.onTermApplied(this.#term);
  }
}
