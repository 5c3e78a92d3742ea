import { readFileSync } from "node:fs";

/** The system calls that strace must trace, with `-f`, to detect syncs. */
export const SYNC_CALLS = "fdatasync,fsync,openat,pwrite64";

/** A system call that has returned. */
export interface SystemCall {
  /** Name, arguments and result. */
  readonly text: string;
  /** The trace line on which the call started. `endLine` is the line on which it returned. */
  readonly startLine: number;
  readonly endLine: number;
  /** Whether the call made data durable: an fsync, an fdatasync, or a write to a descriptor with O_DSYNC. */
  readonly isSync: boolean;
}

const UNFINISHED = " <unfinished ...>";

/**
 * Parses strace's output into calls, in the order in which they returned. A call that another thread interrupted spans
 * two lines.
 */
export function systemCalls(trace: string): readonly SystemCall[] {
  const calls: SystemCall[] = [];
  const unfinished = new Map<string, { readonly text: string; readonly startLine: number }>();
  const dsyncDescriptors = new Set<string>();
  for (const [endLine, line] of readFileSync(trace, "latin1").split("\n").entries()) {
    const [, thread = "", isResumed, rest = ""] = /^(\d+) +(<\.\.\. \w+ resumed>)?(.*)$/s.exec(line) ?? [];
    if (rest.endsWith(UNFINISHED)) {
      unfinished.set(thread, { text: rest.slice(0, -UNFINISHED.length), startLine: endLine });
      continue;
    }
    const first = isResumed ? unfinished.get(thread) : undefined;
    const text = (first?.text ?? "") + rest;
    const opened = /^openat\(.* = (\d+)/.exec(text)?.[1];
    if (opened !== undefined) dsyncDescriptors[text.includes("O_DSYNC") ? "add" : "delete"](opened);
    const written = /^pwrite64\((\d+).* = \d+$/s.exec(text)?.[1];
    const isSync = written === undefined ? /^f(data)?sync\(.* = 0$/.test(text) : dsyncDescriptors.has(written);
    calls.push({ text, startLine: first?.startLine ?? endLine, endLine, isSync });
  }
  return calls;
}
