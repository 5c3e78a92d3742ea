import { encodeRecord, encodeTombstone } from "../../../server/mvcc/record-codec.ts";
import type { KeyChange } from "../../etcd/change-feed.ts";
import { encodeRows, isUntimed, type Mark, type SegmentRow } from "./segment-format.ts";
import type { TimeSpan } from "./segment-name.ts";

/**
 * The limit on marks in one segment, which is enough for more than a day. Beyond it, the times of further writes are
 * not recorded.
 */
const MAX_MARKS = 100_000;

/** The content of a segment that accepts no more rows. */
export interface SealedSegment {
  readonly first: number;
  readonly last: number;
  readonly rows: readonly Uint8Array[];
  readonly marks: readonly Mark[];
}

/** Collects the rows and marks of the next segment. It holds only complete, consecutive revisions. */
export class OpenSegment {
  /** The last revision in this segment or an earlier one. */
  last: number;
  /** The encoded size of the rows, excluding those of a partial watch response. */
  bytes = 0;
  #first: number;
  #rows: Uint8Array[] = [];
  #marks: Mark[];
  /** The encoded rows of a watch response that has arrived only in part. */
  #partialRows: Uint8Array[] = [];
  #lastRowRevision: { readonly main: number; readonly sub: number };

  /** `marks` are the marks that are carried over from the previous segment. */
  constructor(revision: number, marks: readonly Mark[] = []) {
    this.#marks = [...marks];
    this.last = revision;
    this.#first = revision + 1;
    this.#lastRowRevision = { main: revision, sub: 0 };
  }

  get hasRows(): boolean {
    return this.last >= this.#first;
  }

  /** Whether a response has arrived only in part. */
  get hasPartialResponse(): boolean {
    return this.#partialRows.length > 0;
  }

  /** The time of the latest mark that `seal` would include. */
  get latestMarkMs(): number | undefined {
    return this.#marks.findLast(([, revision]) => revision <= this.last)?.[0];
  }

  /**
   * Adds the changes of a watch response. Returns false, and adds nothing, if a revision is missing before or among
   * them.
   */
  add(changes: readonly KeyChange[], isComplete: boolean): boolean {
    const rows: SegmentRow[] = [];
    let { main, sub } = this.#lastRowRevision;
    for (const change of changes) {
      const { modRevision, isDeletion, key, value } = change;
      if (modRevision <= this.last || modRevision > main + 1) return false;
      [main, sub] = [modRevision, modRevision === main ? sub + 1 : 0];
      rows.push({
        main,
        sub,
        isTombstone: isDeletion,
        record: isDeletion ? encodeTombstone(key) : encodeRecord(key, value, change),
      });
    }
    this.#lastRowRevision = { main, sub };
    if (rows.length > 0) this.#partialRows.push(encodeRows(rows));
    if (!isComplete) return true;
    for (const chunk of this.#partialRows.splice(0)) {
      this.#rows.push(chunk);
      this.bytes += chunk.length;
    }
    this.last = main;
    return true;
  }

  /** Discards an incomplete response, because the next watch delivers it again. */
  dropPartialResponse(): void {
    this.#partialRows = [];
    this.#lastRowRevision = { main: this.last, sub: 0 };
  }

  /** Adds a mark. Returns the span since the previous mark if that span is untimed. */
  addMark(mark: Mark): TimeSpan | undefined {
    const previous = this.#marks.at(-1);
    // In a run of marks with the same revision, only the first and the last are needed.
    if (this.#marks.at(-2)?.[1] === mark[1]) this.#marks.pop();
    if (this.#marks.length >= MAX_MARKS) return undefined;
    this.#marks.push(mark);
    return previous && isUntimed(previous, mark) ? { fromMs: previous[0], toMs: mark[0] } : undefined;
  }

  /**
   * Seals this segment and starts the next. Marks of revisions that have not arrived yet are kept for a later segment.
   */
  seal(): SealedSegment {
    const { last } = this;
    const marks = this.#marks.filter(([, revision]) => revision <= last);
    const sealed = { first: this.#first, last, rows: this.#rows, marks };
    // Each segment begins with the last mark of the previous one, so that every segment has a time. A segment without
    // rows carries all of its marks over, because a listing would show no gap if that segment were lost.
    if (this.hasRows) this.#marks = this.#marks.slice(Math.max(0, marks.length - 1));
    [this.#first, this.#rows, this.bytes] = [last + 1, [], 0];
    return sealed;
  }

  /** Continues after a gap. Call `seal` first. */
  skipTo(revision: number): void {
    [this.last, this.#first] = [revision, revision + 1];
    this.#marks = this.#marks.filter((mark) => mark[1] >= revision);
    this.dropPartialResponse();
  }
}
