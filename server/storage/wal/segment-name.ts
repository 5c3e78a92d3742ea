import type { Index } from "../../lib/base/ids.ts";

/** A segment's file name, its sequence number, and the index of the first entry that it may hold. */
export interface SegmentName {
  readonly file: string;
  readonly sequence: number;
  readonly firstIndex: Index;
}

const PATTERN = /^([0-9a-f]{16})-([0-9a-f]{16})\.wal$/;

/** Returns a segment's name in etcd's format: two numbers of 16 hexadecimal digits. */
export function segmentName(sequence: number, firstIndex: Index): SegmentName {
  return { file: `${hex(sequence)}-${hex(firstIndex)}.wal`, sequence, firstIndex };
}

function hex(value: number): string {
  return value.toString(16).padStart(16, "0");
}

/** Parses the segment names in a list of files and returns them oldest first. Ignores other files. */
export function parseSegmentNames(files: readonly string[]): SegmentName[] {
  return files
    .map((file) => PATTERN.exec(file))
    .filter((match) => match !== null)
    .map(([file, sequence = "", firstIndex = ""]) => ({
      file,
      sequence: Number.parseInt(sequence, 16),
      firstIndex: Number.parseInt(firstIndex, 16),
    }))
    .toSorted((a, b) => a.sequence - b.sequence);
}

/**
 * Returns the segments needed to read all entries after `index` and the marker of a snapshot at `index`. First indexes
 * can decrease where a new leader has overwritten entries, so the result begins with the newest segment that starts at
 * or before `index`. Returns undefined if all segments start later.
 */
export function segmentsFrom(segments: readonly SegmentName[], index: Index): SegmentName[] | undefined {
  const first = segments.findLastIndex((segment) => segment.firstIndex <= index);
  return first < 0 ? undefined : segments.slice(first);
}
