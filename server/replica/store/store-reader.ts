import { must } from "../../base/assert.ts";
import { DomainError } from "../../base/domain-error.ts";
import { made, type Deferred } from "../../mvcc/deferred.ts";
import { SMALL_RESPONSE_BYTES } from "../../memory/limits.ts";
import type { Fetching, Needs } from "../../mvcc/fetching.ts";
import { rowKey, type RevisionKey } from "../../backend/revision.ts";
import type { ResponseBudget } from "../../memory/response-budget.ts";
import type { Pins } from "./pins.ts";
import type { Asker } from "../proposals.ts";
import type { Store } from "../../backend/store.ts";
import type { Replica } from "../../volume/replica.ts";
import type { Turns } from "../turns.ts";

/** Reads of one state. Several of them see the same as long as they ask for it by revision. */
export interface HeldReads {
  run<T>(work: Fetching<T>, asker?: Asker): Promise<T>;
  /** Whether a compaction or a snapshot waits for somebody to release theirs. */
  isInTheWay(): boolean;
  /** Compactions and snapshots may go on. */
  release(): void;
}

/** What a read goes on with. */
interface Reading {
  readonly store: Store;
  readonly asker: Asker | undefined;
  /** Waits for room; undefined: whoever reads has it. */
  readonly claim?: (bytes: number) => Promise<void>;
}

/** Drives reads that pure code has worked out: gives them pauses, room for large answers, and the stored records that they ask for. */
export class StoreReader {
  readonly #replica: Replica;
  readonly #pins: Pins;
  readonly #turns: Turns;
  readonly #budget: ResponseBudget;

  constructor(replica: Replica, pins: Pins, turns: Turns, budget: ResponseBudget) {
    this.#replica = replica;
    this.#pins = pins;
    this.#turns = turns;
    this.#budget = budget;
  }

  /**
   * Does a read to its end, or until whoever asked for it has gone; synchronous if it is short and memory holds what it needs.
   * Rejects with the fault "canceled" then: thousands of reads that nobody wants would fill the memory.
   */
  run<T>(work: Fetching<T>, asker?: Asker): T | Promise<T> {
    // Small answers are many if nobody reads them.
    const wait = asker?.consumer?.isBehind === true ? this.makeRoom(asker, SMALL_RESPONSE_BYTES) : undefined;
    return wait ? wait.then(() => this.#begin(work, asker)) : this.#begin(work, asker);
  }

  /** Reserves memory for a response. Returns undefined if it is available immediately, and a promise otherwise. */
  makeRoom({ consumer, isDone }: Asker, bytes: number): Promise<void> | undefined {
    if (!consumer) return undefined;
    if (isDone !== true) return this.#budget.reserve(consumer, bytes);
    this.#budget.count(consumer, bytes);
    consumer.memory?.keepUntilEncoded(bytes);
    return consumer.memory?.isClosed === true ? Promise.reject(new DomainError("canceled")) : undefined;
  }

  #begin<T>(work: Fetching<T>, asker: Asker | undefined): T | Promise<T> {
    const step = work.next();
    return step.done ? step.value : this.#goOn(work, step, asker);
  }

  /** Makes an answer that an entry has left to be made. */
  resolve<T>(deferred: Deferred<T>, asker?: Asker): T | Promise<T> {
    return "value" in deferred ? deferred.value : this.run(made(deferred), asker);
  }

  /** Begins reads that belong together: what is there now stays until they are released. */
  hold(): HeldReads {
    const release = this.#pins.pin();
    const { store } = this.#replica;
    return {
      release,
      isInTheWay: () => this.#pins.isAwaited,
      run: async (work, asker) => this.#drive(work, work.next(), { store, asker }),
    };
  }

  /** The bytes of stored records. They exist: the caller has named them from the index. */
  async fetch(revisions: readonly RevisionKey[], store = this.#replica.store): Promise<readonly Uint8Array[]> {
    const rows = await store.getMany(revisions.map(rowKey));
    return rows.map((row) => must(row, "a record that the index names is in the store"));
  }

  /**
   * What the read has named in its first turn, and will name, stays in the store until it is done: in that one, also if a snapshot
   * puts another in its place.
   */
  async #goOn<T>(work: Fetching<T>, first: IteratorResult<Needs, T>, asker: Asker | undefined): Promise<T> {
    const { store, machine } = this.#replica;
    const { compactRevision } = machine.mvcc;
    let unpin = this.#pins.pin();
    const claim = async (bytes: number): Promise<void> => {
      const wait = asker && this.makeRoom(asker, bytes);
      if (!wait) return;
      // Compactions do not wait for clients that take no answers. What they have gone over cannot be read on.
      unpin();
      try {
        await wait;
      } finally {
        unpin = this.#pins.pin();
      }
      if (this.#replica.machine !== machine || machine.mvcc.compactRevision !== compactRevision)
        throw new DomainError("too-many-requests");
    };
    try {
      return await this.#drive(work, first, { store, asker, claim });
    } finally {
      unpin();
    }
  }

  async #drive<T>(work: Fetching<T>, first: IteratorResult<Needs, T>, { store, asker, claim }: Reading): Promise<T> {
    let step = first;
    let hasTurnLeft = false;
    while (!step.done) {
      const needs = step.value;
      const records = typeof needs === "object" ? await this.fetch(needs, store) : undefined;
      // A read claims room for its records, then for its answer. Both share a turn, or it would wait in the row with all its records.
      const isSameTurn: boolean = hasTurnLeft && typeof needs === "number";
      hasTurnLeft = !isSameTurn && typeof needs === "number";
      if (!records && !isSameTurn) await this.#turns.next(asker);
      if (typeof needs === "number") await claim?.(needs);
      if (asker?.isCancelled) throw new DomainError("canceled");
      step = work.next(records);
    }
    return step.value;
  }
}
