import { beforeEach, describe, expect, test } from "vitest";
import { PauseDetector } from "../../../server/consensus/pause-detector.ts";
import { ManualClock } from "../../support/time/manual-clock.ts";

const TICK_MS = 100;
const settle = (): Promise<unknown> => new Promise(setImmediate);

describe("PauseDetector", () => {
  let clock: ManualClock;
  let confirmations: PromiseWithResolvers<void>[];
  let events: string[];
  /**
   * The detector is "current" (`isCurrent`) unless it is waiting for the cluster to confirm the leader, as it does
   * after a process pause.
   */
  let pauseDetector: PauseDetector;

  beforeEach(() => {
    clock = new ManualClock();
    confirmations = [];
    events = [];
    pauseDetector = new PauseDetector({
      clock,
      tickMs: TICK_MS,
      confirmLeader: () => {
        const confirmation = Promise.withResolvers<void>();
        confirmations.push(confirmation);
        return confirmation.promise;
      },
      onPause: (pausedMs) => events.push(`paused ${String(pausedMs)}`),
      onLeaderConfirmed: (sinceMs) => events.push(`current since ${String(clock.nowMs - sinceMs)}`),
    });
    clock.every(TICK_MS, () => pauseDetector.check());
  });

  test("requires no confirmation of the leader as long as ticks arrive on time", () => {
    clock.advance(10_000);
    expect(pauseDetector.isLeaderConfirmed).toBe(true);
    expect(confirmations).toEqual([]);
  });

  test("detects a pause even before the next tick, and reports it until the leader is confirmed", async () => {
    clock.nowMs += 4000;
    expect(pauseDetector.isLeaderConfirmed).toBe(false);
    expect(pauseDetector.pauseMs).toBe(4000);
    expect(events).toEqual(["paused 4000"]);
    clock.advance(TICK_MS);
    expect(pauseDetector.isLeaderConfirmed).toBe(false);
    confirmations[0]?.resolve();
    await settle();
    expect(pauseDetector.isLeaderConfirmed).toBe(true);
    expect(pauseDetector.pauseMs).toBe(0);
    expect(events).toEqual(["paused 4000", "current since 4100"]);
  });

  test("detects a machine suspension that also stopped the monotonic clock", () => {
    const unixMs = clock.unixMs.bind(clock);
    clock.unixMs = () => unixMs() + 60_000;
    clock.suspendedMs = () => 60_000;
    expect(pauseDetector.isLeaderConfirmed).toBe(false);
    expect(pauseDetector.pauseMs).toBe(60_000);
    expect(events).toEqual(["paused 0"]);
  });

  test.each([60_000, -60_000])("does not mistake a wall clock step of %d ms for a pause", (stepMs) => {
    const unixMs = clock.unixMs.bind(clock);
    clock.unixMs = () => unixMs() + stepMs;
    expect(pauseDetector.isLeaderConfirmed).toBe(true);
    expect(confirmations).toEqual([]);
  });

  test("retries a failed confirmation", async () => {
    clock.nowMs += 4000;
    pauseDetector.check();
    confirmations[0]?.reject(new Error("no leader"));
    await settle();
    clock.advance(TICK_MS);
    await settle();
    expect(confirmations).toHaveLength(2);
    expect(pauseDetector.isLeaderConfirmed).toBe(false);
  });

  test("ignores a confirmation that was requested before the latest pause", async () => {
    clock.nowMs += 4000;
    pauseDetector.check();
    clock.nowMs += 2000;
    pauseDetector.check();
    confirmations[0]?.resolve();
    await settle();
    expect(pauseDetector.isLeaderConfirmed).toBe(false);
    confirmations[1]?.resolve();
    await settle();
    expect(pauseDetector.isLeaderConfirmed).toBe(true);
  });

  test("requires a confirmation after the member becomes leader", async () => {
    pauseDetector.requireConfirmation();
    expect([pauseDetector.isLeaderConfirmed, pauseDetector.pauseMs]).toEqual([false, 0]);
    confirmations[0]?.resolve();
    await settle();
    expect(pauseDetector.isLeaderConfirmed).toBe(true);
  });
});
