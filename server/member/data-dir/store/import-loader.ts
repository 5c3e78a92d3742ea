import type { RecoveredState, StateLoader } from "../../../state/apply/state-loader.ts";
import type { StateMachine } from "../../../state/apply/state-machine.ts";
import { KEY_PREFIX } from "../../../storage/backend/buckets.ts";
import type { Slices } from "../../../lib/base/slices.ts";

/** An import has no saved index, so it holds no versions that a finished compaction has deleted. */
const NO_COMPACTION = -1;

/**
 * Loads the rows of an import into a new state machine while they are written, which saves reading the store again. The
 * rows of each bucket must come in key order. A row that cannot be loaded does not stop the import: `finish` throws its
 * error.
 */
export class ImportLoader {
  readonly machine: StateMachine;
  readonly #loader: StateLoader;
  #failure: { readonly error: unknown } | undefined;

  constructor(machine: StateMachine) {
    this.machine = machine;
    this.#loader = machine.loader();
  }

  loadRow(storeKey: Uint8Array, value: Uint8Array): void {
    if (this.#failure) return;
    try {
      // The state keeps parts of rows other than records. Without a copy, they would keep whole pages in memory.
      this.#loader.loadRow(storeKey, storeKey[0] === KEY_PREFIX ? value : new Uint8Array(value));
      this.#loader.checkMemory(NO_COMPACTION);
    } catch (error) {
      this.#failure = { error };
    }
  }

  /** Completes the state. Throws what `loadStore` would throw for the imported store. */
  finish(): Slices<RecoveredState> {
    if (this.#failure) throw this.#failure.error;
    return this.#loader.finish();
  }
}
