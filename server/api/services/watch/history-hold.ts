import type { Revision } from "../../../lib/base/ids.ts";
import type { Mvcc } from "../../../state/mvcc/mvcc.ts";
import type { Node } from "../../../member/assembly/node.ts";
import type { Timer } from "../../../lib/ports/clock.ts";
import type { HeldReads } from "../../../member/tasks/store/store-reader.ts";

/** A hold takes new responses for this long, and expires after twice this time. */
const PERIOD_MS = 1000;

const newestHolds = new WeakMap<Node, HistoryHold>();

/**
 * Keeps a compaction from dropping the previous values of queued watch responses, which are read only when a response
 * is sent. The responses of all streams share a hold. It ends when they have left their queues, or when it expires, so
 * that a client that does not read cannot block a compaction.
 */
export class HistoryHold {
  readonly #node: Node;
  /** The state that the hold protects, until it ends. */
  #mvcc: Mvcc | undefined;
  /** Any compaction beyond this revision waits for the hold. */
  readonly #compactRevision: Revision;
  readonly #pin: HeldReads;
  readonly #timer: Timer;
  #state: "open" | "closed" | "ended" = "open";
  #responses = 0;
  #reads = 0;

  /**
   * Returns the hold for a response that is being queued. Call `release` once for that response. `earlier` is a hold from
   * when its events were applied, which is used for as long as it lasts.
   */
  static take(node: Node, earlier?: HistoryHold): HistoryHold {
    const hold = earlier && earlier.#isIntact ? earlier : HistoryHold.#current(node);
    hold.#responses++;
    return hold;
  }

  static #current(node: Node): HistoryHold {
    let hold = newestHolds.get(node);
    if (!hold || !hold.#takesResponses) newestHolds.set(node, (hold = new HistoryHold(node)));
    return hold;
  }

  private constructor(node: Node) {
    this.#node = node;
    this.#mvcc = node.machine.mvcc;
    this.#compactRevision = node.machine.mvcc.compactRevision;
    this.#pin = node.holdReads();
    this.#timer = node.clock.every(PERIOD_MS, () => {
      if (this.#state === "open") this.#state = "closed";
      else this.#end();
    });
  }

  /** The oldest revision that a read may use, if it starts now and runs in `read`. */
  get oldestRevision(): Revision {
    return this.#isIntact ? this.#compactRevision : this.#node.machine.mvcc.compactRevision;
  }

  /** Runs a read. A compaction may already be waiting for this hold, and would not wait for the read's own pin. */
  read<T>(run: () => T | Promise<T>): T | Promise<T> {
    const result = run();
    if (!(result instanceof Promise)) return result;
    this.#reads++;
    return result.finally(() => {
      if (--this.#reads === 0 && this.#state === "ended") this.#pin.release();
    });
  }

  release(): void {
    if (--this.#responses === 0) this.#end();
  }

  get #isIntact(): boolean {
    return this.#mvcc === this.#node.machine.mvcc;
  }

  /** A compaction that waits for this hold must not wait for later responses too. */
  get #takesResponses(): boolean {
    return this.#state === "open" && this.#isIntact && this.#compactRevision === this.#mvcc?.compactRevision;
  }

  #end(): void {
    this.#state = "ended";
    this.#mvcc = undefined;
    this.#timer.cancel();
    if (newestHolds.get(this.#node) === this) newestHolds.delete(this.#node);
    if (this.#reads === 0) this.#pin.release();
  }
}
