import { beforeEach, describe, expect, test, vi } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { AppliedIndex } from "#/server/member/tasks/applied-index.ts";
import { MAX_READERS, ReadBarrier } from "#/server/consensus/driver/read-barrier.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const nextIteration = (): Promise<unknown> => new Promise(setImmediate);

describe("ReadBarrier", () => {
  let clock: ManualClock;
  let applied: AppliedIndex;
  let requests: Uint8Array[];
  let barrier: ReadBarrier;
  let warnings: unknown[];

  beforeEach(() => {
    clock = new ManualClock();
    applied = new AppliedIndex(5);
    requests = [];
    warnings = [];
    let id = 0n;
    barrier = new ReadBarrier({
      applied,
      clock,
      requestReadIndex: (context) => void requests.push(context),
      nextId: () => ++id,
      timeoutMs: 2000,
      logger: { warn: (...line: unknown[]) => warnings.push(line) } as never,
    });
  });

  const lastRequest = (): Uint8Array => must(requests.at(-1));

  test("sends one read index request for all readers of an event-loop iteration", async () => {
    const readers = [barrier.wait(), barrier.wait(), barrier.wait()];
    await nextIteration();
    expect(requests).toHaveLength(1);
    barrier.onReadState(lastRequest(), 5);
    await Promise.all(readers);
  });

  test("releases many readers in batches, so that other work can run in between", async () => {
    let releasedCount = 0;
    const readers = Array.from({ length: 1000 }, () => barrier.wait().then(() => releasedCount++));
    await nextIteration();
    barrier.onReadState(lastRequest(), 5);
    await Promise.resolve();
    await Promise.resolve();
    expect(releasedCount).toBe(32);
    await Promise.all(readers);
  });

  test("does not release a reader with the response to a request that was sent before it arrived", async () => {
    const first = barrier.wait();
    await nextIteration();
    let isReleased = false;
    const second = barrier.wait().then(() => (isReleased = true));
    await nextIteration();
    expect(requests).toHaveLength(1);
    barrier.onReadState(lastRequest(), 5);
    await first;
    await nextIteration();
    expect(isReleased).toBe(false);
    expect(requests).toHaveLength(2);
    barrier.onReadState(lastRequest(), 5);
    await second;
  });

  test("waits until the applied index has reached the read index", async () => {
    let isReleased = false;
    const reader = barrier.wait().then(() => (isReleased = true));
    await nextIteration();
    barrier.onReadState(lastRequest(), 7);
    applied.advanceTo(6);
    await nextIteration();
    expect(isReleased).toBe(false);
    applied.advanceTo(7);
    await reader;
  });

  test("rejects readers while too many are waiting for a read index or for it to be applied", async () => {
    const readers = Array.from({ length: MAX_READERS }, () => barrier.wait());
    await expect(barrier.wait()).rejects.toThrow("too-many-requests");
    await nextIteration();
    await expect(barrier.wait()).rejects.toThrow("too-many-requests");
    barrier.onReadState(lastRequest(), 7);
    await expect(barrier.wait()).rejects.toThrow("too-many-requests");
    applied.advanceTo(7);
    await Promise.all(readers);
    const next = barrier.wait();
    await nextIteration();
    barrier.onReadState(lastRequest(), 7);
    await next;
  });

  test("retries with a new ID when no response arrives, and accepts the response to any attempt", async () => {
    const reader = barrier.wait();
    await nextIteration();
    clock.advance(500);
    expect(requests).toHaveLength(2);
    expect(requests[0]).not.toEqual(requests[1]);
    barrier.onReadState(must(requests[0]), 5);
    await reader;
  });

  test("fails after the request timeout", async () => {
    const reader = barrier.wait();
    await nextIteration();
    const rejected = expect(reader).rejects.toThrow("timeout");
    clock.advance(2500);
    await rejected;
    expect(warnings).toEqual([
      ...[1n, 2n, 3n].map((id) => [
        "waiting for ReadIndex response took too long, retrying",
        { "sent-request-id": id, "retry-timeout": "500ms" },
      ]),
      ["timed out waiting for read index response (local node might have slow network)", { timeout: "2s" }],
    ]);
  });

  test("logs no late response when it repeats a request for a new leader", async () => {
    void barrier.wait();
    await nextIteration();
    barrier.onLeaderChanged();
    clock.advance(0);
    expect([requests.length, warnings]).toEqual([2, []]);
  });

  test("asks a new leader again at once for the readers whose request went to the old one", async () => {
    const reader = barrier.wait();
    await nextIteration();
    const lostRequest = lastRequest();
    barrier.onLeaderChanged();
    clock.advance(0);
    expect(lastRequest()).not.toEqual(lostRequest);
    barrier.onReadState(lastRequest(), 5);
    await reader;
  });

  test("ignores unexpected responses and unknown contexts", async () => {
    barrier.onReadState(new Uint8Array(8), 5);
    const reader = barrier.wait();
    await nextIteration();
    barrier.onReadState(new Uint8Array(3), 5);
    barrier.onReadState(new Uint8Array(8), 5);
    const rejected = expect(reader).rejects.toThrow("stopped");
    barrier.fail("stopped");
    await rejected;
  });

  test("fails the readers that wait for the state machine when it stops, and frees their places", async () => {
    const readers = Promise.allSettled(Array.from({ length: MAX_READERS }, () => barrier.wait()));
    await nextIteration();
    barrier.onReadState(lastRequest(), 7);
    applied.fail("stopped");
    expect(new Set((await readers).map(({ reason }) => reason?.fault))).toEqual(new Set(["stopped"]));
    const next = barrier.wait();
    await nextIteration();
    barrier.onReadState(lastRequest(), 5);
    await expect(next).resolves.toBeUndefined();
  });

  test("schedules one callback, however many readers arrive in an iteration or during a request", async () => {
    const schedule = vi.spyOn(clock, "nextIteration");
    for (let i = 0; i < 100; i++) void barrier.wait();
    await nextIteration();
    for (let i = 0; i < 100; i++) void barrier.wait();
    expect(schedule).toHaveBeenCalledTimes(1);
  });

  test("sends nothing more after a response, even if the leader changes", async () => {
    void barrier.wait();
    await nextIteration();
    barrier.onReadState(lastRequest(), 5);
    barrier.onLeaderChanged();
    clock.advance(5000);
    await nextIteration();
    expect(requests).toHaveLength(1);
  });

  test("does not release the next batch with a late response to the previous one", async () => {
    void barrier.wait();
    await nextIteration();
    barrier.onReadState(requests[0], 5);
    const onReleased = vi.fn();
    void barrier.wait().then(onReleased);
    await nextIteration();
    barrier.onReadState(requests[0], 5);
    await nextIteration();
    expect(onReleased).not.toHaveBeenCalled();
  });

  test("gives the readers that arrived during a request their own timeout", async () => {
    const faults = [];
    const wait = () => barrier.wait().catch(({ fault }) => faults.push(fault));
    void wait();
    await nextIteration();
    void wait();
    for (const ms of [1999, 1, 1999, 1]) {
      clock.advance(ms);
      await nextIteration();
      faults.push(ms);
    }
    expect(faults).toEqual([1999, "timeout", 1, 1999, "timeout", 1]);
  });

  test("redirects each reader that has a redirection once, at whichever stage it waits", async () => {
    const refuse = vi.fn(() => new Error("redirected"));
    const outcomes = [];
    const addReaders = async () => {
      for (const redirection of [{ refuse }, undefined])
        void barrier.wait(redirection).catch(({ message }) => outcomes.push(message));
      await nextIteration();
    };
    await addReaders();
    barrier.onReadState(lastRequest(), 7);
    await addReaders();
    await addReaders();
    barrier.redirect();
    barrier.redirect();
    await nextIteration();
    expect([outcomes, refuse.mock.calls.length]).toEqual([Array(3).fill("redirected"), 3]);
  });

  test("sends no request for readers that have failed before the end of their iteration", async () => {
    const rejected = expect(barrier.wait()).rejects.toThrow("stopped");
    barrier.fail("stopped");
    await nextIteration();
    await rejected;
    expect(requests).toEqual([]);
  });
});
