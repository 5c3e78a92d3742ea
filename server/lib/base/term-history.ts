import { crc32c } from "./crc32c.ts";
import type { Index, Term } from "./ids.ts";

/** The format version of the JSON. A release that finds another version does without the history. */
const FORMAT_VERSION = 1;
/** The number of terms that a history keeps. The oldest are forgotten. */
export const MAX_TERM_STARTS = 1024;
/** The number of bytes at each end of an entry that its fingerprint covers. The request ID is at one of the ends. */
const FINGERPRINT_BYTES = 256;

/** The first entry of a term. */
export interface TermStart {
  readonly index: Index;
  readonly term: Term;
  /** The fingerprint of the term's second entry, or 0 if it is unknown. The first entry is always empty. */
  readonly fingerprint: number;
}

/**
 * Identifies a log without its entries, so that two logs can be compared after a compaction. A cluster that restarts
 * from older copies elects a leader, so its history leaves the true one where a term begins. Both may begin the same
 * term at the same index, but their next requests have different IDs.
 */
export interface TermHistory {
  /** The oldest entry whose term is known. */
  readonly base: { readonly index: Index; readonly term: Term };
  /** The terms that begin after `base`, in order. */
  readonly starts: readonly TermStart[];
  readonly lastIndex: Index;
}

/** Returns a checksum that distinguishes the data of two entries. */
export function entryFingerprint(data: Uint8Array): number {
  return crc32c(data.subarray(-FINGERPRINT_BYTES), crc32c(data.subarray(0, FINGERPRINT_BYTES)));
}

/** Returns the history of a log of which only the last entry is known. */
export function historyFrom({ index, term }: TermHistory["base"]): TermHistory {
  return { base: { index, term }, starts: [], lastIndex: index };
}

/** Checks whether an entry that follows the history begins a term, or has that term's fingerprint. */
export function isLandmark({ base, starts }: TermHistory, index: Index, term: Term): boolean {
  const last = starts.at(-1);
  // The initial members may use different names for each other in the entries of term 1.
  return term > (last ?? base).term || (last?.index === index - 1 && term > 1);
}

/** Extends a history to an entry for which `isLandmark` holds. */
export function withLandmark(
  history: TermHistory,
  { index, term, data }: { readonly index: Index; readonly term: Term; readonly data: Uint8Array | undefined },
): TermHistory {
  const { base, starts } = history;
  const last = starts.at(-1);
  if (last?.term === term) {
    const fingerprint = data ? entryFingerprint(data) : 0;
    return { base, starts: [...starts.slice(0, -1), { ...last, fingerprint }], lastIndex: index };
  }
  const [oldest = base, ...rest] = starts;
  const start = { index, term, fingerprint: 0 };
  if (starts.length < MAX_TERM_STARTS) return { base, starts: [...starts, start], lastIndex: index };
  return { ...historyFrom(oldest), starts: [...rest, start], lastIndex: index };
}

/** Returns the history of the same log as it was when it ended at `lastIndex`. */
export function endingAt({ base, starts }: TermHistory, lastIndex: Index): TermHistory {
  const kept = starts
    .filter(({ index }) => index <= lastIndex)
    .map((start) => (start.index < lastIndex ? start : { ...start, fingerprint: 0 }));
  return { base, starts: kept, lastIndex };
}

/** Returns the term of an entry, or undefined if the history does not include it. */
export function termAt({ base, starts, lastIndex }: TermHistory, index: Index): Term | undefined {
  if (index < base.index || index > lastIndex) return undefined;
  return (starts.findLast((start) => start.index <= index) ?? base).term;
}

/**
 * Checks whether Raft cannot turn the log `own` into `other`: `other` has another entry where `own` has committed one,
 * or the logs disagree within a term, which Raft would not notice.
 */
export function conflicts(own: TermHistory, ownCommit: Index, other: TermHistory): boolean {
  const otherStarts = new Map(other.starts.map((start) => [start.term, start]));
  if (own.starts.some((start) => isDifferentStart(start, otherStarts.get(start.term)))) return true;
  return [own.base, other.base, ...own.starts, ...other.starts].some(({ index }) => {
    const [ownTerm, otherTerm] = [termAt(own, index), termAt(other, index)];
    return index <= ownCommit && ownTerm !== undefined && otherTerm !== undefined && ownTerm !== otherTerm;
  });
}

function isDifferentStart(a: TermStart, b: TermStart | undefined): boolean {
  if (!b) return false;
  return a.index !== b.index || (a.fingerprint !== 0 && b.fingerprint !== 0 && a.fingerprint !== b.fingerprint);
}

/**
 * Checks whether two logs began the same term with different requests. Raft takes entries with the same index and term
 * as equal, so it would join such logs without noticing. A term that begins one entry apart proves nothing, because a
 * snapshot from etcd can hide a first entry.
 */
export function hasRivalTerm(own: readonly TermStart[], other: readonly TermStart[]): boolean {
  return other.some(({ index, term, fingerprint }) => {
    const start = own.findLast((candidate) => candidate.term === term);
    if (!start || start.fingerprint === 0 || fingerprint === 0) return false;
    return start.fingerprint !== fingerprint && Math.abs(start.index - index) !== 1;
  });
}

/** Encodes a history as JSON, in which each entry is a list of its index, its term and its fingerprint. */
export function formatTermHistory({ base, starts, lastIndex }: TermHistory): string {
  const lists = starts.map(({ index, term, fingerprint }) => [index, term, fingerprint]);
  return JSON.stringify({ format: FORMAT_VERSION, base: [base.index, base.term, 0], starts: lists, lastIndex });
}

/** Returns undefined if the text is malformed or has another format. */
export function parseTermHistory(text: string): TermHistory | undefined {
  try {
    const { format, base, starts, lastIndex } = JSON.parse(text) as Readonly<Record<string, unknown>>;
    if (format !== FORMAT_VERSION || !Array.isArray(starts) || starts.length > MAX_TERM_STARTS) return undefined;
    return { ...historyFrom(parseStart(base)), starts: starts.map(parseStart), lastIndex: parseCounter(lastIndex) };
  } catch {
    return undefined;
  }
}

function parseStart(value: unknown): TermStart {
  const [index, term, fingerprint] = value as readonly unknown[];
  return { index: parseCounter(index), term: parseCounter(term), fingerprint: parseCounter(fingerprint) };
}

function parseCounter(value: unknown): number {
  if (!Number.isSafeInteger(value)) throw new SyntaxError("a counter is not an integer");
  return value as number;
}
