import { TreeIndex } from "../../server/mvcc/tree-index.ts";

/**
 * Measures the time, memory and garbage collection cost of the key index.
 * Usage: `node --expose-gc test/bench/key-index.ts [keys] [ascending|random]`.
 */
const keyCount = Number(process.argv[2] ?? 1_000_000);
const isRandom = process.argv[3] === "random";
const READS = 1_000_000;
const COLLECTIONS = 5;
const MIB = 1024 * 1024;

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Returns the main thread's CPU time, which excludes other load on the machine. */
function threadCpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

function keyName(n: number): string {
  return `/registry/pods/default/name-${String(n).padStart(8, "0")}`;
}

/** Permutes the numbers below `keys` into a scattered order. */
function scatteredIndex(i: number): number {
  return (i * 7_368_787) % keyCount;
}

/** Returns the key as a new, flat string, like a key decoded from a request. */
function flatKey(n: number): string {
  return String.fromCharCode(...Buffer.from(keyName(n), "latin1"));
}

/**
 * Returns the CPU time of `count` calls. The keys are generated beforehand in batches, so that only the index is timed.
 */
function timeCalls(count: number, keyAt: (i: number) => string, operation: (key: string, i: number) => void): number {
  const batchSize = 10_000;
  let elapsedMs = 0;
  for (let start = 0; start < count; start += batchSize) {
    const batch = Array.from({ length: Math.min(batchSize, count - start) }, (_, i) => keyAt(start + i));
    const from = threadCpuMs();
    for (let i = 0; i < batch.length; i++) operation(batch[i] as string, start + i);
    elapsedMs += threadCpuMs() - from;
  }
  return elapsedMs;
}

/**
 * Returns the durations of several full collections in milliseconds, sorted ascending. On an idle machine, these are
 * the main thread's pauses.
 */
function timeFullCollections(): number[] {
  globalThis.gc?.();
  const durationsMs = Array.from({ length: COLLECTIONS }, () => {
    const from = performance.now();
    globalThis.gc?.();
    return performance.now() - from;
  });
  return durationsMs.toSorted((a, b) => a - b);
}

function printRate(label: string, count: number, elapsedMs: number): void {
  print(`${label}: ${Math.round((count / elapsedMs) * 1000).toLocaleString("en")}/s`);
}

function memoryUsageMib(): { heapUsed: number; external: number; rss: number } {
  const { heapUsed, external, rss } = process.memoryUsage();
  return { heapUsed: heapUsed / MIB, external: external / MIB, rss: rss / MIB };
}

function report(label: string, before: ReturnType<typeof memoryUsageMib>): void {
  const gcMs = timeFullCollections();
  const after = memoryUsageMib();
  const increases = (Object.keys(after) as (keyof typeof after)[]).map(
    (name) => `${name} +${(after[name] - before[name]).toFixed(1)} MiB`,
  );
  print(`${label}: ${increases.join(", ")}; full collection ${gcMs.map((ms) => ms.toFixed(1)).join(" ")} ms`);
}

function put(index: TreeIndex, key: string, main: number): void {
  const existing = index.get(key);
  const createRevision = existing ? existing.createRevision : main;
  const version = existing ? existing.version + 1 : 1;
  index.add(key, existing, { main, sub: 0, isTombstone: false, createRevision, version, rowBytes: 300 });
}

const emptyHeapGcMs = timeFullCollections();
const before = memoryUsageMib();
print(`empty heap: full collection ${emptyHeapGcMs.map((ms) => ms.toFixed(1)).join(" ")} ms`);

const index = new TreeIndex();
const insertMs = timeCalls(
  keyCount,
  (i) => flatKey(isRandom ? scatteredIndex(i) : i),
  (key, i) => put(index, key, i + 2),
);
printRate(`get and insert, ${isRandom ? "random" : "ascending"}`, keyCount, insertMs);
report("after inserts", before);

let checksum = 0;
const getMs = timeCalls(
  READS,
  (i) => flatKey(scatteredIndex(i * 31)),
  (key) => {
    checksum += index.get(key)?.version ?? 0;
  },
);
printRate("get, random", READS, getMs);

for (const round of [1, 2]) {
  const from = threadCpuMs();
  index.scan({ from: "", to: undefined, isSingle: false }, Infinity, (history) => {
    checksum += history.isAliveAt(1e9) ? 1 : 0;
  });
  printRate(`scan ${round}`, keyCount, threadCpuMs() - from);
}

const updateMs = timeCalls(
  keyCount,
  (i) => flatKey(scatteredIndex(i)),
  (key, i) => put(index, key, keyCount + i + 2),
);
printRate("get and add a version, random", keyCount, updateMs);
report("with a past version per key", before);

const compactFrom = threadCpuMs();
let from: string | undefined = "";
let slowestSliceMs = 0;
while (from !== undefined) {
  const start = threadCpuMs();
  from = index.compact(from, 2 * keyCount + 2, 5000, []);
  slowestSliceMs = Math.max(slowestSliceMs, threadCpuMs() - start);
}
printRate(`compact (slowest slice ${slowestSliceMs.toFixed(1)} ms)`, keyCount, threadCpuMs() - compactFrom);
report("after the compaction", before);
print(`checksum ${checksum}`);
