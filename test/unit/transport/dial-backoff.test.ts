import { beforeEach, describe, expect, test } from "vitest";
import { DialBackoff } from "../../../server/transport/dial-backoff.ts";
import { ManualClock } from "../../support/manual-clock.ts";

describe("the gate before a peer", () => {
  let clock: ManualClock;
  let events: string[];
  let gate: DialBackoff;

  beforeEach(() => {
    clock = new ManualClock();
    events = [];
    gate = new DialBackoff({
      clock,
      onReachable: () => void events.push("opened"),
      onFailed: () => void events.push("failed"),
    });
  });

  const enter = (name: string): (() => void) => gate.enqueue(() => void events.push(name));

  test("lets one attempt at a time through until the peer has answered, then everybody", () => {
    for (const name of ["a", "b", "c"]) enter(name);
    expect(events).toEqual(["a"]);
    gate.onResponse();
    expect(events).toEqual(["a", "opened", "b", "c"]);
    enter("d");
    expect(events.at(-1)).toBe("d");
  });

  test("gives those who wait their turns in the order in which they came", () => {
    enter("a");
    const leave = enter("b");
    enter("c");
    leave();
    gate.onFailure();
    enter("a");
    clock.advance(100);
    gate.onFailure();
    clock.advance(200);
    expect(events).toEqual(["a", "failed", "c", "failed", "a"]);
  });

  test.each([
    ["a second", false, [0, 100, 200, 400, 800, 1000, 1000]],
    ["200 ms at a closed port", true, [0, 100, ...Array.from({ length: 19 }, () => 200)]],
  ])("doubles the time between the begins of attempts that fail from 100 ms to %s", (_, isRefused, waitsMs) => {
    const beganMs: number[] = [];
    const dial = (): void => {
      beganMs.push(clock.monotonicMs());
      gate.onFailure(isRefused);
      gate.enqueue(dial);
    };
    gate.enqueue(dial);
    for (let ms = 0; ms < 4000; ms++) clock.advance(1);
    expect(beganMs.map((ms, i) => ms - (beganMs[i - 1] ?? ms))).toEqual(waitsMs);
  });

  test("begins anew with short times once the peer has answered", () => {
    for (const waitMs of [0, 100, 200]) {
      enter("a");
      clock.advance(waitMs);
      gate.onFailure();
    }
    enter("a");
    clock.advance(400);
    gate.onResponse();
    enter("b");
    gate.onFailure();
    enter("c");
    clock.advance(99);
    expect(events.at(-1)).toBe("failed");
    clock.advance(1);
    expect(events.at(-1)).toBe("c");
  });

  test("does not wait any longer for an attempt that took longer than the time between two", () => {
    enter("a");
    clock.advance(3000);
    enter("b");
    gate.onFailure();
    expect(events).toEqual(["a", "failed", "b"]);
  });

  test("stays open while a stream is up, whatever else fails, and closes with the last", () => {
    for (const name of ["a", "b"]) enter(name);
    gate.onResponse();
    gate.onStreamOpened();
    gate.onFailure();
    expect(gate.isReachable).toBe(true);
    expect(events).not.toContain("failed");
    gate.onStreamClosed();
    expect(gate.isReachable).toBe(false);
    for (const name of ["c", "d"]) enter(name);
    clock.advance(100);
    expect(events).toEqual(["a", "opened", "b", "c"]);
  });

  test("lets the next attempt pass the wait when the peer seems to be back", () => {
    enter("a");
    gate.onFailure();
    enter("b");
    gate.retryNow();
    expect(events).toEqual(["a", "failed", "b"]);
    // The time begins anew.
    gate.onFailure();
    enter("c");
    clock.advance(100);
    expect(events.at(-1)).toBe("c");
  });

  test("lets one attempt, not more, overtake one that hangs when the peer seems to be back", () => {
    for (const name of ["a", "b", "c"]) enter(name);
    gate.retryNow();
    expect(events).toEqual(["a", "b"]);
    gate.onResponse();
    expect(events).toEqual(["a", "b", "opened", "c"]);
    // The one that hung is no news.
    gate.onStreamOpened();
    gate.onFailure();
    expect(gate.isReachable).toBe(true);
  });

  test("lets nobody through after it has been closed", () => {
    enter("a");
    gate.onFailure();
    enter("b");
    gate.close();
    clock.advance(10_000);
    expect(events).toEqual(["a", "failed"]);
  });
});
