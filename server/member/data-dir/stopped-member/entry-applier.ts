import type { StateMachine } from "../../../state/apply/state-machine.ts";
import { rowKey, type RevisionKey } from "../../../storage/backend/revision.ts";
import type { RowStore } from "../../../storage/backend/store.ts";
import { must } from "../../../lib/base/assert.ts";
import { runToCompletion } from "../../../lib/base/slices.ts";
import { hasRequest } from "../../../lib/proto/entry-request.ts";
import { decodeEntryRequest } from "../../../lib/proto/nested-requests.ts";
import type { ConfState, Entry } from "../../../lib/proto/raft-message.ts";

const FLUSH_BYTES = 1024 * 1024;

/** Placeholder settings. None of them affects which keys an entry writes. */
export const MACHINE_OPTIONS = {
  memberId: 0n,
  quotaBytes: 0,
  maxLearners: 1,
  minLeaseTtlSeconds: 1,
  valueCacheBytes: 0,
  persistLeaseCheckpoints: false,
} as const;

export interface EntryApplierOptions {
  /** The state that was loaded from `store`. */
  readonly machine: StateMachine;
  readonly store: RowStore;
  readonly confState: ConfState | undefined;
  readonly sync: boolean;
  /** Turns the rows that an entry needs into their records. By default, each row is its record. */
  readonly recordsOf?: (keys: readonly Uint8Array[], rows: readonly Uint8Array[]) => Promise<readonly Uint8Array[]>;
}

/** Applies entries to a store that no member runs on. Call `flush` after the last one. */
export class EntryApplier {
  /** The configuration that a flush records. A caller that applies a membership change updates it. */
  confState: ConfState | undefined;
  readonly #options: EntryApplierOptions;

  constructor(options: EntryApplierOptions) {
    this.#options = options;
    this.confState = options.confState;
  }

  /**
   * Applies an entry's request, and treats a membership change as an empty entry. An entry that fails changes nothing,
   * apart from the pieces that it has written.
   */
  async apply(entry: Entry): Promise<void> {
    const { machine } = this.#options;
    const request = hasRequest(entry) ? decodeEntryRequest(entry.data) : undefined;
    const steps = machine.apply(entry, request, { nowMs: 0, hasWaitingRequest: false });
    for (let step = steps.next(); !step.done;) {
      if (machine.needsFlush) await this.flush();
      step = steps.next(typeof step.value === "object" ? await this.#read(step.value) : undefined);
    }
  }

  async flushIfFull(): Promise<void> {
    if (this.#options.machine.buffer.bytes >= FLUSH_BYTES) await this.flush();
  }

  /** Writes the changes to the store, together with the position of the last entry. */
  async flush(): Promise<void> {
    const { machine, store, sync } = this.#options;
    const position = { index: machine.consistentIndex, term: machine.term, confState: this.confState };
    await store.write(runToCompletion(machine.seal(position)), { sync });
    machine.buffer.onFlushed();
  }

  async #read(revisions: readonly RevisionKey[]): Promise<readonly Uint8Array[]> {
    const { store, recordsOf } = this.#options;
    const keys = revisions.map(rowKey);
    const rows = (await store.getMany(keys)).map((row) => must(row, "every record in the index exists in the store"));
    return recordsOf ? recordsOf(keys, rows) : rows;
  }
}
