import { getHeapStatistics } from "node:v8";

export type ProcessMemory = Omit<NodeJS.MemoryUsage, "arrayBuffers">;

/** Like `process.memoryUsage`, which throws if it cannot open /proc. The resident size is 0 in that case. */
export function processMemory(): ProcessMemory {
  try {
    return process.memoryUsage();
  } catch {
    const { total_heap_size: heapTotal, used_heap_size: heapUsed, external_memory: external } = getHeapStatistics();
    return { rss: 0, heapTotal, heapUsed, external };
  }
}
