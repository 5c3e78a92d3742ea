import { beforeEach, describe, expect, test } from "vitest";
import { DialBackoff } from "#/server/consensus/transport/dial-backoff.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

describe("DialBackoff", () => {
  let clock: ManualClock;
  let events: string[];
  let backoff: DialBackoff;

  beforeEach(() => {
    clock = new ManualClock();
    events = [];
    backoff = new DialBackoff({
      clock,
      onReachable: () => void events.push("opened"),
      onFailed: () => void events.push("failed"),
      onGone: () => void events.push("gone"),
    });
  });

  const enqueue = (name: string): (() => void) => backoff.enqueue(() => void events.push(name));

  test("allows one attempt at a time until the peer responds, and then runs all waiting attempts", () => {
    for (const name of ["a", "b", "c"]) enqueue(name);
    expect(events).toEqual(["a"]);
    backoff.onResponse();
    expect(events).toEqual(["a", "opened", "b", "c"]);
    enqueue("d");
    expect(events.at(-1)).toBe("d");
  });

  test("reports a peer as gone once, at the first refusal after its last stream has closed", () => {
    const goneAfter = (isRefused: boolean): number => {
      enqueue("dial");
      clock.advance(1000);
      backoff.onFailure(isRefused);
      return events.filter((event) => event === "gone").length;
    };
    expect(goneAfter(true)).toBe(0);
    backoff.onStreamOpened();
    expect(goneAfter(true)).toBe(0);
    backoff.onStreamClosed();
    expect([goneAfter(false), goneAfter(true), goneAfter(true)]).toEqual([0, 1, 1]);
  });

  test("runs waiting attempts in arrival order", () => {
    enqueue("a");
    const cancel = enqueue("b");
    enqueue("c");
    cancel();
    backoff.onFailure();
    enqueue("a");
    clock.advance(100);
    backoff.onFailure();
    clock.advance(200);
    expect(events).toEqual(["a", "failed", "c", "failed", "a"]);
  });

  test.each([
    ["one second", false, [0, 100, 200, 400, 800, 1000, 1000]],
    ["200 ms if the connection is refused", true, [0, 100, ...Array.from({ length: 19 }, () => 200)]],
  ])("doubles the interval between the starts of failing attempts from 100 ms up to %s", (_, isRefused, waitsMs) => {
    const startTimesMs: number[] = [];
    const dial = (): void => {
      startTimesMs.push(clock.monotonicMs());
      backoff.onFailure(isRefused);
      backoff.enqueue(dial);
    };
    backoff.enqueue(dial);
    for (let ms = 0; ms < 4000; ms++) clock.advance(1);
    expect(startTimesMs.map((ms, i) => ms - (startTimesMs[i - 1] ?? ms))).toEqual(waitsMs);
  });

  test("resets the interval once the peer has responded", () => {
    for (const waitMs of [0, 100, 200]) {
      enqueue("a");
      clock.advance(waitMs);
      backoff.onFailure();
    }
    enqueue("a");
    clock.advance(400);
    backoff.onResponse();
    enqueue("b");
    backoff.onFailure();
    enqueue("c");
    clock.advance(99);
    expect(events.at(-1)).toBe("failed");
    clock.advance(1);
    expect(events.at(-1)).toBe("c");
  });

  test("adds no delay after an attempt that took longer than the interval", () => {
    enqueue("a");
    clock.advance(3000);
    enqueue("b");
    backoff.onFailure();
    expect(events).toEqual(["a", "failed", "b"]);
  });

  test("treats the peer as reachable despite failures until its last stream closes", () => {
    for (const name of ["a", "b"]) enqueue(name);
    backoff.onResponse();
    backoff.onStreamOpened();
    backoff.onFailure();
    expect(backoff.isReachable).toBe(true);
    expect(events).not.toContain("failed");
    backoff.onStreamClosed();
    expect(backoff.isReachable).toBe(false);
    for (const name of ["c", "d"]) enqueue(name);
    clock.advance(100);
    expect(events).toEqual(["a", "opened", "b", "c"]);
  });

  test("retryNow skips the delay before the next attempt", () => {
    enqueue("a");
    backoff.onFailure();
    enqueue("b");
    backoff.retryNow();
    expect(events).toEqual(["a", "failed", "b"]);
    // The interval starts again at its minimum.
    backoff.onFailure();
    enqueue("c");
    clock.advance(100);
    expect(events.at(-1)).toBe("c");
  });

  test("retryNow starts exactly one more attempt while an earlier one hangs", () => {
    for (const name of ["a", "b", "c"]) enqueue(name);
    backoff.retryNow();
    expect(events).toEqual(["a", "b"]);
    backoff.onResponse();
    expect(events).toEqual(["a", "b", "opened", "c"]);
    // The late failure of the hanging attempt is ignored.
    backoff.onStreamOpened();
    backoff.onFailure();
    expect(backoff.isReachable).toBe(true);
  });

  test("runs no attempt after it has been closed", () => {
    enqueue("a");
    backoff.onFailure();
    enqueue("b");
    backoff.close();
    clock.advance(10_000);
    expect(events).toEqual(["a", "failed"]);
  });
});
