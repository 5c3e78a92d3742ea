import { PRIVATE_BUCKET, PRIVATE_ROWS } from "../../storage/backend/buckets.ts";
import type { WriteBuffer } from "../../storage/backend/write-buffer.ts";
import type { Index } from "../../lib/base/ids.ts";
import {
  endingAt,
  formatTermHistory,
  historyFrom,
  isLandmark,
  parseTermHistory,
  termAt,
  withLandmark,
  type TermHistory,
} from "../../lib/base/term-history.ts";
import { decodeUtf8 } from "../../lib/base/utf8-text.ts";
import { hasRequest } from "../../lib/proto/entry-request.ts";
import type { Entry } from "../../lib/proto/raft-message.ts";

/** The term history of the applied entries. It is a private row of the store, which changes twice in a term. */
export class AppliedTerms {
  readonly #buffer: WriteBuffer;
  #history = historyFrom({ index: 0, term: 0 });

  constructor(buffer: WriteBuffer) {
    this.#buffer = buffer;
  }

  load(row: Uint8Array): void {
    this.#history = parseTermHistory(decodeUtf8(row)) ?? this.#history;
  }

  /** Begins at the store's position if the row is missing, or if a release without it has applied later terms. */
  finishLoading(position: TermHistory["base"]): void {
    if (termAt(this.upTo(position.index), position.index) !== position.term) this.#history = historyFrom(position);
  }

  /** Returns the history up to an applied entry. */
  upTo(index: Index): TermHistory {
    return endingAt(this.#history, index);
  }

  /** Call it before an entry is applied, so that no flush has the entry without its term. Repeating it is harmless. */
  record(entry: Entry): void {
    const { index, term } = entry;
    if (!isLandmark(this.#history, index, term)) return;
    // A snapshot from etcd can hide the first entry of a term.
    const hasMissedStart = hasRequest(entry) && term !== this.#history.starts.at(-1)?.term;
    this.#history = hasMissedStart ? historyFrom(entry) : withLandmark(this.#history, entry);
    this.#buffer.put(PRIVATE_BUCKET, PRIVATE_ROWS.terms, new TextEncoder().encode(formatTermHistory(this.#history)));
  }
}
