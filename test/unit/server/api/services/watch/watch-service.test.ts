import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { watchService } from "#/server/api/services/watch/watch-service.ts";
import { COMPATIBILITIES } from "#/server/lib/base/compatibility.ts";
import { RequestQueue } from "#/server/api/grpc/request-queue.ts";
import { WatchRequestSchema, type WatchRequest } from "#/server/lib/proto/gen/rpc_pb.js";
import { NodeStats } from "#/server/member/tasks/node-stats.ts";
import { bytes } from "#/test/support/storage/test-machine.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const WATCHES = 10_000;
const PROGRESS_INTERVAL_MS = 60_000;
const CREATE = create(WatchRequestSchema, {
  requestUnion: { case: "createRequest", value: { key: bytes("key"), progressNotify: true } },
});

/** Returns a member's Watch service, which counts its work for all streams. */
function countingService() {
  const counts = { responses: 0, removed: 0 };
  const handle = { isSynced: true, remove: () => void counts.removed++ };
  const node = {
    clock: new ManualClock(),
    stats: new NodeStats(),
    machine: {
      compatibility: COMPATIBILITIES["3.7"],
      mvcc: { currentRevision: 2 },
      auth: { enforcedRevision: 0 },
    },
    raftStatus: { term: 1 },
    watch: () => handle,
    state: { authChanges: { subscribe: () => () => undefined } },
  };
  const limits = { fragmentBytes: 1_000_000, progressIntervalMs: PROGRESS_INTERVAL_MS };
  const service = watchService(node as never, { isEnabled: false } as never, limits);
  /** Opens a stream whose client sends its create requests without waiting. */
  const open = (watches: number) => {
    const call = {
      requests: new RequestQueue<WatchRequest>({ pause: () => undefined, resume: () => undefined }),
      responses: 0,
      cancel: (): void => undefined,
      onCancelled: (run: () => void) => (call.cancel = run),
      send: () => ++call.responses > 0 && ++counts.responses > 0,
    };
    void service.watch(call as never);
    for (let index = 0; index < watches; index++) call.requests.push(CREATE);
    return call;
  };
  return { counts, clock: node.clock, open };
}

/** Runs the event loop until a counter has grown by `WATCHES`, and returns its largest growth in one iteration. */
async function maxPerIteration(counter: () => number, start: () => void): Promise<number> {
  const end = counter() + WATCHES;
  let [last, max] = [counter(), 0];
  start();
  while (last < end) {
    await new Promise(setImmediate);
    max = Math.max(max, counter() - last);
    last = counter();
  }
  return max;
}

async function crowd(streams: number) {
  const { counts, clock, open } = countingService();
  let calls: ReturnType<typeof open>[] = [];
  const createdAtOnce = await maxPerIteration(
    () => counts.responses,
    () => (calls = Array.from({ length: streams }, () => open(WATCHES / streams))),
  );
  return { counts, clock, calls, createdAtOnce };
}

test.each([100, 2000])("10,000 watches on %d streams are created and canceled a few at a time", async (streams) => {
  const { counts, calls, createdAtOnce } = await crowd(streams);
  const cancelAll = (): void => {
    for (let watchId = 0n; watchId < WATCHES / streams; watchId++) {
      const request = create(WatchRequestSchema, { requestUnion: { case: "cancelRequest", value: { watchId } } });
      for (const { requests } of calls) requests.push(request);
    }
  };
  expect(createdAtOnce).toBeLessThan(600);
  expect(await maxPerIteration(() => counts.removed, cancelAll)).toBeLessThan(600);
});

test("the watches of 100 streams that end together are removed a few at a time", async () => {
  const { counts, calls } = await crowd(100);
  const endAll = (): void => calls.forEach(({ cancel }) => cancel());
  expect(await maxPerIteration(() => counts.removed, endAll)).toBeLessThan(2000);
});

test("progress notifications that are due on 100 streams together are sent a few at a time", async () => {
  const { counts, clock } = await crowd(100);
  // New watchers skip the first interval.
  clock.advance(1.1 * PROGRESS_INTERVAL_MS);
  for (let iteration = 0; iteration < 100; iteration++) await new Promise(setImmediate);
  const passInterval = (): void => clock.advance(1.1 * PROGRESS_INTERVAL_MS);
  expect(await maxPerIteration(() => counts.responses, passInterval)).toBeLessThan(600);
});

test("a new watch does not wait for the backlog of other streams", async () => {
  const { counts, open } = countingService();
  for (let stream = 0; stream < 100; stream++) open(WATCHES / 100);
  await new Promise(setImmediate);
  const bystander = open(1);
  while (bystander.responses === 0) await new Promise(setImmediate);
  expect(counts.responses).toBeLessThan(WATCHES / 10);
});
