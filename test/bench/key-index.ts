import { TreeIndex } from "../../server/mvcc/tree-index.ts";

/**
 * Measures the time, memory and garbage collection cost of the key index.
 * Usage: `node --expose-gc test/bench/key-index.ts [keys] [ascending|random]`.
 */
const keys = Number(process.argv[2] ?? 1_000_000);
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
function scattered(i: number): number {
  return (i * 7_368_787) % keys;
}

/** Returns the key as a new, flat string, like a key decoded from a request. */
function flatKey(n: number): string {
  return String.fromCharCode(...Buffer.from(keyName(n), "latin1"));
}

/**
 * Returns the CPU time of `count` calls. The keys are generated beforehand in batches, so that only the index is timed.
 */
function timeCalls(count: number, name: (i: number) => string, operation: (key: string, i: number) => void): number {
  const batchSize = 10_000;
  let elapsedMs = 0;
  for (let start = 0; start < count; start += batchSize) {
    const batch = Array.from({ length: Math.min(batchSize, count - start) }, (_, i) => name(start + i));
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

function memory(): { heapUsed: number; external: number; rss: number } {
  const { heapUsed, external, rss } = process.memoryUsage();
  return { heapUsed: heapUsed / MIB, external: external / MIB, rss: rss / MIB };
}

function report(label: string, before: ReturnType<typeof memory>): void {
  const gcMs = timeFullCollections();
  const after = memory();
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

const emptyMs = timeFullCollections();
const before = memory();
print(`empty heap: full collection ${emptyMs.map((ms) => ms.toFixed(1)).join(" ")} ms`);

const index = new TreeIndex();
const insertMs = timeCalls(
  keys,
  (i) => flatKey(isRandom ? scattered(i) : i),
  (key, i) => put(index, key, i + 2),
);
printRate(`get and insert, ${isRandom ? "random" : "ascending"}`, keys, insertMs);
report("after inserts", before);

let sum = 0;
const getMs = timeCalls(
  READS,
  (i) => flatKey(scattered(i * 31)),
  (key) => {
    sum += index.get(key)?.version ?? 0;
  },
);
printRate("get, random", READS, getMs);

for (const round of [1, 2]) {
  const from = threadCpuMs();
  index.scan({ from: "", to: undefined, isSingle: false }, Infinity, (history) => {
    sum += history.isAliveAt(1e9) ? 1 : 0;
  });
  printRate(`scan ${round}`, keys, threadCpuMs() - from);
}

const updateMs = timeCalls(
  keys,
  (i) => flatKey(scattered(i)),
  (key, i) => put(index, key, keys + i + 2),
);
printRate("get and add a version, random", keys, updateMs);
report("with a past version per key", before);

const compactFrom = threadCpuMs();
let from: string | undefined = "";
let slowest = 0;
while (from !== undefined) {
  const start = threadCpuMs();
  from = index.compact(from, 2 * keys + 2, 5000, []);
  slowest = Math.max(slowest, threadCpuMs() - start);
}
printRate(`compact (slowest slice ${slowest.toFixed(1)} ms)`, keys, threadCpuMs() - compactFrom);
report("after the compaction", before);
print(`checksum ${sum}`);
