import type { Revision } from "../base/ids.ts";
import type { RangeRequest } from "../proto/gen/rpc_pb.js";
import { memoryAllowance, type Fetching, type RecordCache } from "./fetching.ts";
import { FoundVersions } from "./found-versions.ts";
import { keyRange, type KeyRange } from "./key-range.ts";
import { recordBytes, type KeyVersion } from "./key-version.ts";
import { answerRange, type RangeAnswer } from "./range-answer.ts";
import { arrangeOf, limitOf, readRevision, sorted, stripOf, type RangeView } from "./range-plan.ts";
import { revisionHeader } from "./response-header.ts";

/** Bytes of records in one piece, unless one alone has more: many clients take no message above 4 MiB. */
const PIECE_BYTES = 1024 * 1024;

/**
 * A range in pieces, all at one revision, in the order of the keys. Only the versions of one slice of the index are held at a time. The
 * last piece says what is known in the end: header, `more` and `count`. Whoever reads them holds a pin from the first to the last.
 * A sort target counts only where all is in one piece, which etcd's own suite expects. etcd sorts each piece by it, and loses keys by that.
 */
export class RangePieces {
  readonly #view: RangeView;
  readonly #cache: RecordCache;
  readonly #request: RangeRequest;
  readonly #startRevision: Revision;
  /** What is planned and has not gone out is in `versions`. */
  readonly #found: FoundVersions;
  readonly #allowance = memoryAllowance();
  #rest: KeyRange | undefined;
  #sent = 0;
  #isOver = false;

  /** Throws compacted or future-revision. */
  constructor(view: RangeView, cache: RecordCache, request: RangeRequest) {
    view.noteRange();
    this.#view = view;
    this.#cache = cache;
    this.#request = request;
    this.#startRevision = view.currentRevision;
    const revision = readRevision(view, Number(request.revision));
    this.#found = new FoundVersions(revision, request.countOnly ? 0 : limitOf(request));
    this.#rest = keyRange(request.key, request.rangeEnd);
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** Cuts off the next piece; there is at least one. It may be read while later ones are cut off. */
  *next(): Fetching<{ readonly read: Fetching<RangeAnswer> }> {
    const found = this.#found;
    // What is behind the limit is counted before the last piece, and something has to be left for that.
    while (
      this.#rest &&
      (found.isComplete || found.versions.length < 2 || recordBytes(found.versions) <= PIECE_BYTES)
    ) {
      this.#rest = found.visit(this.#view.index, this.#rest);
      if (this.#rest) yield;
    }
    const request = this.#request;
    const cut = this.#cut();
    this.#isOver = found.versions.length === 0 && !this.#rest;
    const isWhole = this.#isOver && this.#sent === 0;
    const needs = isWhole ? yield* sorted(cut, request) : cut;
    this.#sent += needs.length;
    const header = this.#isOver ? revisionHeader(this.#startRevision) : undefined;
    const count = this.#isOver ? found.count : 0;
    const more = count > this.#sent && !request.countOnly;
    const frame = {
      header,
      more,
      count,
      strip: stripOf(this.#view, request),
      arrange: isWhole ? arrangeOf(request) : undefined,
    };
    return { read: answerRange(this.#cache, { needs, frame }, this.#allowance) };
  }

  /** Takes what goes into one piece. */
  #cut(): readonly KeyVersion[] {
    const { versions } = this.#found;
    let length = 0;
    let bytes = 0;
    for (const version of versions) {
      bytes += recordBytes([version]);
      if (length > 0 && bytes > PIECE_BYTES) break;
      length++;
    }
    return versions.splice(0, length);
  }
}
