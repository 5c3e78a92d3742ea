import type { Revision } from "../../../lib/base/ids.ts";
import type { CallAccount } from "../../../lib/memory/call-account.ts";
import { TINY_BYTES } from "../../../lib/memory/client-limits.ts";
import type { Clock, Timer } from "../../../lib/ports/clock.ts";
import type { Event } from "../../../lib/proto/gen/kv_pb.js";
import { isQueuedLarge, LargeRevisions } from "./large-revisions.ts";
import { totalEventBytes } from "./watch-bytes.ts";

/** A stream that has waited for its turn may queue at least this much, so that it does not wait for each revision. */
const TURN_BYTES = 1024 * 1024;
/** A turn ends unused after this time, as when its watcher has been canceled. */
export const UNUSED_TURN_MS = 2000;

/**
 * Keeps the queue of one watch stream within the member's share for events. A stream accepts events while the share has
 * room for them. Otherwise its watchers fall behind, and read the events from history when the stream's turn has come.
 *
 * The queue counts from the moment when the stream has to wait, because it may then be the last to keep its events in
 * memory. A large revision counts at once.
 */
export class WatchBacklog {
  readonly large: LargeRevisions = new LargeRevisions(() => this.#count());
  readonly #memory: CallAccount | undefined;
  readonly #clock: Clock;
  #queuedBytes = 0;
  #isBlocked = false;
  /** The size of the stream's turn, and the part of it that is still unused. */
  #turnBytes = 0;
  #creditBytes = 0;
  /** Runs until the stream first uses its turn. */
  #unusedTurn: Timer | undefined;
  /** The stream's other watchers get the last accepted revision at no further cost. */
  #lastRevision: Revision = 0;
  /** The size of the events that the stream refused while it had others to send. */
  #refusedBytes = 0;

  constructor(memory: CallAccount | undefined, clock: Clock) {
    this.#clock = clock;
    this.#memory = memory;
  }

  get isWaiting(): boolean {
    return this.#refusedBytes > 0;
  }

  accepts(events: readonly Event[], revision: Revision): boolean {
    if (!this.#memory || revision === this.#lastRevision) return true;
    const bytes = totalEventBytes(events);
    if (!this.#hasRoom(this.#memory, events, bytes)) {
      if (this.#creditBytes <= 0) this.#refusedBytes ||= bytes;
      if (this.#creditBytes <= 0 && (this.#queuedBytes > 0 || !this.#takeTurn(this.#memory))) return false;
      this.#creditBytes -= bytes;
      this.#useTurn();
    } else if (bytes > TINY_BYTES) this.#useTurn();
    this.#lastRevision = revision;
    return true;
  }

  setQueued(bytes: number): void {
    this.#queuedBytes = bytes;
    if (this.#isBlocked) this.#count();
  }

  onBlocked(): void {
    this.#isBlocked = true;
    this.#count();
  }

  /** Ends the stream's turn, if it has used it. */
  onEmptied(): void {
    [this.#queuedBytes, this.#lastRevision] = [0, 0];
    if (!this.#isBlocked && this.#turnBytes === 0 && !this.isWaiting) return;
    this.#isBlocked = false;
    if (!this.#unusedTurn) [this.#turnBytes, this.#creditBytes] = [0, 0];
    this.#count();
    if (this.#memory && this.isWaiting) this.#takeTurn(this.#memory);
  }

  close(): void {
    this.large.clear();
    this.#memory?.events.close();
    this.#useTurn();
  }

  #hasRoom(memory: CallAccount, events: readonly Event[], bytes: number): boolean {
    if (bytes <= TINY_BYTES && !this.#isBlocked) return true;
    return memory.events.hasRoom(bytes) || isQueuedLarge(events);
  }

  #useTurn(): void {
    this.#unusedTurn?.cancel();
    this.#unusedTurn = undefined;
  }

  /** Asks for a turn, and returns whether it has begun at once. */
  #takeTurn({ events: reservation }: CallAccount): boolean {
    if (reservation.isWaiting) return false;
    const bytes = Math.max(this.#refusedBytes, TURN_BYTES);
    const begin = (): void => {
      [this.#turnBytes, this.#creditBytes, this.#refusedBytes] = [bytes, bytes, 0];
      if (reservation.call.isClosed) return;
      this.#unusedTurn = this.#clock.after(UNUSED_TURN_MS, () => {
        this.#useTurn();
        if (this.#queuedBytes === 0) this.onEmptied();
      });
    };
    if (reservation.tryGrow(bytes)) begin();
    else reservation.wait(bytes, begin);
    return !this.isWaiting;
  }

  #count(): void {
    this.#memory?.events.set(Math.max(this.#turnBytes, this.large.bytes, this.#isBlocked ? this.#queuedBytes : 0));
  }
}
