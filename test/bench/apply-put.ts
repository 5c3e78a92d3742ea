import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { runToCompletion } from "../../server/base/slices.ts";
import { InternalRaftRequestSchema } from "../../server/proto/gen/raft_internal_pb.js";
import type { StoreOperation } from "../../server/backend/store.ts";
import { StateMachine } from "../../server/apply/state-machine.ts";

/**
 * Measures the cost of applying a Put with a 16-byte key and a 256-byte value, and of loading the resulting store.
 * Usage: `node test/bench/apply-put.ts [puts] [distinct keys]`.
 */
const putCount = Number(process.argv[2] ?? 1_000_000);
const keyCount = Number(process.argv[3] ?? putCount);

const options = {
  memberId: 1n,
  quotaBytes: 0,
  maxLearners: 1,
  minLeaseTtlSeconds: 2,
  valueCacheBytes: 32 * 1024 * 1024,
  persistLeaseCheckpoints: false,
};
/** The number of entries applied between two clock readings. */
const BATCH_SIZE = 1000;
const template = toBinary(
  InternalRaftRequestSchema,
  create(InternalRaftRequestSchema, {
    header: { ID: 7n },
    put: { key: new Uint8Array(16).fill(0x61), value: new Uint8Array(256).fill(0x62) },
  }),
);
const keyOffset = template.indexOf(0x61);

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

function request(sequence: number): ReturnType<typeof fromBinary<typeof InternalRaftRequestSchema>> {
  const entry = template.slice();
  // Scatter the keys over the key space.
  const key = Math.imul(sequence % keyCount, 0x9e3779b1) >>> 0;
  for (let i = 0; i < 8; i++) entry[keyOffset + i] = 0x61 + ((key >>> (4 * i)) & 0xf);
  return fromBinary(InternalRaftRequestSchema, entry);
}

/** Applies all puts, and passes the resulting store operations to `onFlush`. */
function applyPuts(onFlush: (operations: readonly StoreOperation[]) => void): void {
  const machine = new StateMachine(options);
  let index = 0;
  let applyMs = 0;
  let slowestMs = 0;
  while (index < putCount) {
    const requests = Array.from({ length: BATCH_SIZE }, (_, i) => request(index + i));
    const start = performance.now();
    for (const putRequest of requests)
      machine.apply({ index: ++index, term: 2 }, putRequest, { nowMs: 0, hasWaitingRequest: true }).next();
    const elapsedMs = performance.now() - start;
    applyMs += elapsedMs;
    slowestMs = Math.max(slowestMs, elapsedMs);
    if (index % (10 * BATCH_SIZE) !== 0) continue;
    onFlush(runToCompletion(machine.buffer.seal({ index, term: 2, confState: undefined })));
    machine.buffer.onFlushed();
  }
  const microsPerPut = ((applyMs * 1000) / putCount).toFixed(2);
  print(`apply: ${microsPerPut} µs per put, slowest batch of ${BATCH_SIZE}: ${slowestMs.toFixed(1)} ms`);
}

applyPuts(() => undefined);
const store: StoreOperation[] = [];
print("again, with all rows kept in memory for the load that follows:");
applyPuts((operations) => store.push(...operations));

const rows = store.filter(({ key }) => key[0] === 0x15);
global.gc?.();
const memoryBefore = process.memoryUsage();
const start = performance.now();
const reloaded = new StateMachine(options);
const loader = reloaded.loader();
for (const { key, value } of rows) if (value) loader.loadRow(key, value);
runToCompletion(loader.finish());
const loadMs = performance.now() - start;
global.gc?.();
const heapMb = (process.memoryUsage().heapUsed - memoryBefore.heapUsed) / 1e6;
print(
  `load: ${rows.length} rows in ${loadMs.toFixed(0)} ms, ${heapMb.toFixed(0)} MB of heap, ${reloaded.mvcc.keyCount} keys`,
);

const compactStart = performance.now();
const job = reloaded.mvcc.scheduleCompaction(reloaded.mvcc.currentRevision);
let longestSliceMs = 0;
let sliceStartMs = performance.now();
let droppedRows = 0;
for (const slice of reloaded.mvcc.compactionSlices(job)) {
  droppedRows += slice.length;
  longestSliceMs = Math.max(longestSliceMs, performance.now() - sliceStartMs);
  sliceStartMs = performance.now();
}
reloaded.mvcc.finishCompaction(job);
print(
  `compact: ${(performance.now() - compactStart).toFixed(0)} ms, ${droppedRows} rows, longest slice ${longestSliceMs.toFixed(1)} ms`,
);
