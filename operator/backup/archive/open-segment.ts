import { encodeRecord, encodeTombstone } from "../../../server/state/mvcc/record-codec.ts";
import type { KeyChange } from "../../etcd/change-feed.ts";
import { encodeRows, isUntimed, type Mark, type SegmentRow } from "./segment-format.ts";
import type { TimeSpan } from "./segment-name.ts";

/**
 * The maximum number of marks (timestamped revisions) in one segment, which is enough for more than a day. Once it is
 * reached, the times of further writes are not recorded.
 */
const MAX_MARKS = 100_000;

/** The content of a segment that accepts no more rows. */
export interface SealedSegment {
  readonly first: number;
  readonly last: number;
  readonly rows: readonly Uint8Array[];
  readonly marks: readonly Mark[];
}

/**
 * Collects the content of the next segment, which is one file of the archive. A segment holds rows and marks. A row is
 * one change of a key, and a mark records the cluster's revision at a point in time. The rows always form complete,
 * consecutive revisions.
 */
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

  /** Whether only some fragments of a watch response have arrived. */
  get hasPartialResponse(): boolean {
    return this.#partialRows.length > 0;
  }

  /** The time of the latest mark that `seal` would include. */
  get latestMarkMs(): number | undefined {
    return this.#marks.findLast(([, revision]) => revision <= this.last)?.[0];
  }

  /**
   * Adds the changes of a watch response, or of one of its fragments. `isComplete` is true for the last fragment.
   * Returns false, and adds nothing, if the changes skip a revision or repeat one that is already complete.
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

  /** Discards the fragments of a partial watch response, because the next watch delivers them again. */
  dropPartialResponse(): void {
    this.#partialRows = [];
    this.#lastRowRevision = { main: this.last, sub: 0 };
  }

  /**
   * Adds a mark. If the revision has changed since the previous mark, and the two marks are too far apart to date those
   * writes, returns the time span between them.
   */
  addMark(mark: Mark): TimeSpan | undefined {
    const previous = this.#marks.at(-1);
    // In a run of marks with the same revision, only the first and the last are needed.
    if (this.#marks.at(-2)?.[1] === mark[1]) this.#marks.pop();
    if (this.#marks.length >= MAX_MARKS) return undefined;
    this.#marks.push(mark);
    return previous && isUntimed(previous, mark) ? { fromMs: previous[0], toMs: mark[0] } : undefined;
  }

  /**
   * Returns the finished content of this segment, and starts the next segment. Marks for revisions that the watch has
   * not delivered yet are kept for a later segment.
   */
  seal(): SealedSegment {
    const { last } = this;
    const marks = this.#marks.filter(([, revision]) => revision <= last);
    const sealed = { first: this.#first, last, rows: this.#rows, marks };
    this.#marks = [...carriedMarks(sealed), ...this.#marks.slice(marks.length)];
    [this.#first, this.#rows, this.bytes] = [last + 1, [], 0];
    return sealed;
  }

  /** Skips the revisions up to and including `revision`, which leaves a gap in the archive. Call `seal` first. */
  skipTo(revision: number): void {
    [this.last, this.#first] = [revision, revision + 1];
    this.#marks = this.#marks.filter((mark) => mark[1] >= revision);
    this.dropPartialResponse();
  }
}

/**
 * Returns the marks of a segment with which the next one begins. That is the last mark, so that every segment has a
 * time. A segment without rows passes on all of its marks, because losing it would leave no gap in the revisions that a
 * listing could reveal.
 */
export function carriedMarks({ first, last, marks }: Omit<SealedSegment, "rows">): readonly Mark[] {
  return first > last ? marks : marks.slice(-1);
}
