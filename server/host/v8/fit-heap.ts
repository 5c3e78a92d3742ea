import { machineMemoryBytes } from "../machine-memory.ts";

const PERCENTAGE_FLAG = "--max-old-space-size-percentage=";

/**
 * Starts the program again in the same process if Node has sized V8's heap from a soft limit. The heap's limit cannot
 * change once V8 runs, and a reservation of 64 MiB would leave 32 MiB for it.
 */
export function fitHeapToMemory(): void {
  const flag = process.execArgv.find((each) => each.startsWith(PERCENTAGE_FLAG));
  const memoryBytes = machineMemoryBytes();
  if (flag === undefined || (process.constrainedMemory() || Infinity) >= memoryBytes) return;
  const heapMib = Math.floor((memoryBytes * Number(flag.slice(PERCENTAGE_FLAG.length))) / 100 / 2 ** 20);
  const flags = process.execArgv.map((each) => (each === flag ? `--max-old-space-size=${String(heapMib)}` : each));
  process.execve?.(process.execPath, [process.argv0, ...flags, ...process.argv.slice(1)]);
}
