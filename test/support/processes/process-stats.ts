import { readFileSync } from "node:fs";

/** The number of clock ticks per second, in which /proc reports CPU time. It is 100 on every Linux that we know of. */
export const TICKS_PER_SECOND = 100;

/** A process's memory usage as the kernel reports it, in bytes. */
export interface ProcessMemory {
  readonly rss: number;
  /** Anonymous memory: the heap and buffers, without file-backed pages. */
  readonly anonymous: number;
}

/** Reads /proc/PID/status. */
export function processMemory(pid: number): ProcessMemory {
  const text = readFileSync(`/proc/${String(pid)}/status`, "utf8");
  const field = (name: string): number =>
    Number(new RegExp(`^${name}:\\s+(\\d+) kB$`, "m").exec(text)?.[1] ?? 0) * 1024;
  return { rss: field("VmRSS"), anonymous: field("RssAnon") };
}

/** Returns the CPU time that a process has used since it started, in seconds. */
export function processCpuSeconds(pid: number): number {
  return statCpuSeconds(readFileSync(`/proc/${String(pid)}/stat`, "utf8"));
}

/** Returns the user and system time in the `stat` file of a process or a thread, in seconds. */
export function statCpuSeconds(text: string): number {
  const fields = statFields(text);
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

/** Returns the bytes that a process has read from the disk since it started. Reads from the page cache do not count. */
export function processDiskReadBytes(pid: number): number {
  return Number(/^read_bytes: (\d+)$/m.exec(readFileSync(`/proc/${String(pid)}/io`, "utf8"))?.[1]);
}

/** Splits /proc/PID/stat after the process name, which may contain spaces. The first result is the state (field 3). */
export function statFields(text: string): readonly string[] {
  return text.slice(text.lastIndexOf(")") + 2).split(" ");
}

/** Formats bytes as MiB with one decimal place. */
export function mebibytes(bytes: number): string {
  return `${(bytes / 1024 / 1024).toFixed(1)} MiB`;
}
