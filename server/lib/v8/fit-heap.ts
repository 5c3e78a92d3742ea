import { machineMemoryBytes } from "../system/machine-memory.ts";

const PERCENTAGE_FLAG = "--max-old-space-size-percentage=";
/** The script and its arguments, before `kvorum etcd` removes its command's name. */
const ARGUMENTS = process.argv.slice(1);

/**
 * Starts the program again in the same process if Node has sized V8's heap from a soft limit. The heap's limit cannot
 * change once V8 runs, and a reservation of 64 MiB would leave 32 MiB for it.
 */
export function fitHeapToMemory(): void {
  const flag = process.execArgv.find((each) => each.startsWith(PERCENTAGE_FLAG));
  const memoryBytes = machineMemoryBytes();
  if (flag === undefined || (process.constrainedMemory() || Infinity) >= memoryBytes) return;
  // Node has replaced the bytes of a key that is not UTF-8, and cannot pass them on.
  if (ARGUMENTS.some((each) => each.includes("\ufffd"))) return;
  const heapMib = Math.floor((memoryBytes * Number(flag.slice(PERCENTAGE_FLAG.length))) / 100 / 2 ** 20);
  const flags = process.execArgv.map((each) => (each === flag ? `--max-old-space-size=${String(heapMib)}` : each));
  process.execve?.(process.execPath, [process.argv0, ...flags, ...ARGUMENTS]);
}
