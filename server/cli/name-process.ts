import { writeFileSync } from "node:fs";

/**
 * Makes this process appear as the given command in `ps`, `pgrep` and `pidof`, instead of as Node and its flags. The
 * original bytes of the arguments are no longer in /proc afterwards.
 */
export function nameProcess(name: string, args: readonly string[]): void {
  process.title = [name, ...args].join(" ");
  try {
    // The title has also become the short name, which `pgrep -x` and `ps -C` compare.
    writeFileSync("/proc/self/comm", name);
  } catch {
    // Without /proc, no tool reads that name.
  }
}
