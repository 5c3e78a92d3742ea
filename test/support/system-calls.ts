import { readFileSync } from "node:fs";

/** What strace has to trace, with `-f`, for syncs to be known. */
export const SYNC_CALLS = "fdatasync,fsync,openat,pwrite64";

/** One call that has returned. */
export interface SystemCall {
  /** Name, arguments and result. */
  readonly text: string;
  /** The lines on which it began and returned. */
  readonly startLine: number;
  readonly endLine: number;
  /** It has brought something to the disk: fsync, fdatasync, or a write to a descriptor with O_DSYNC. */
  readonly isSync: boolean;
}

const UNFINISHED = " <unfinished ...>";

/** The calls in strace's output, in the order in which they returned. One that another thread has interrupted stands on two lines. */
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
