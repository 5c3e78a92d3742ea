import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import { IdentityProber, SUSPECT_WAIT_MS } from "#/operator/controllers/cluster/identity-prober.ts";
import type { IdentityResult } from "#/operator/etcd/identity.ts";
import { pause } from "#/operator/kube/clock.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const TIMEOUT_MS = 4000;
const STEP_MS = 100;

function setUp() {
  const clock = new ManualClock();
  const prober = new IdentityProber(clock);
  const advance = async (ms: number): Promise<void> => {
    clock.advance(ms);
    await setImmediate();
  };
  /** Probes a pod that responds or fails after `delayMs`. Returns the result, and how long the caller waited for it. */
  const probe = async (uid: string, kind: IdentityResult["kind"], delayMs: number, node = "n") => {
    const request = async () => {
      if (delayMs > 0) await pause(clock, delayMs);
      return { kind } as IdentityResult;
    };
    const results: IdentityResult[] = [];
    void prober.probe({ uid, node }, request).then((result) => results.push(result));
    const startMs = clock.nowMs;
    for (await setImmediate(); results.length === 0;) await advance(STEP_MS);
    return [results[0]?.kind, clock.nowMs - startMs];
  };
  return { probe, advance };
}

test("only the first probe of a silent pod waits for the timeout, and the pod is noticed when it returns", async () => {
  const { probe, advance } = setUp();
  expect(await probe("a", "Unreachable", TIMEOUT_MS)).toEqual(["Unreachable", TIMEOUT_MS]);
  expect(await probe("a", "Unreachable", TIMEOUT_MS)).toEqual(["Unreachable", 0]);
  await advance(TIMEOUT_MS);
  expect(await probe("a", "Identity", 0)).toEqual(["Unreachable", 0]);
  expect(await probe("a", "Identity", 2000)).toEqual(["Identity", 2000]);
});

test("the other pods on a silent node get a short wait, and those on other nodes the full one", async () => {
  const { probe } = setUp();
  await probe("a", "Unreachable", TIMEOUT_MS);
  expect(await probe("b", "Unreachable", TIMEOUT_MS)).toEqual(["Unreachable", SUSPECT_WAIT_MS]);
  expect(await probe("c", "Identity", 2000, "other")).toEqual(["Identity", 2000]);
  expect(await probe("d", "Identity", STEP_MS)).toEqual(["Identity", STEP_MS]);
  expect(await probe("d", "Identity", 2000)).toEqual(["Identity", 2000]);
});

test("a silent pod beside one that responds does not make its node suspect", async () => {
  const { probe } = setUp();
  await Promise.all([probe("a", "Unreachable", TIMEOUT_MS), probe("b", "Identity", 0)]);
  expect(await probe("b", "Identity", 2000)).toEqual(["Identity", 2000]);
});

test("a refused connection is not remembered", async () => {
  const { probe } = setUp();
  await probe("a", "Unreachable", 0);
  expect(await probe("a", "Identity", 0)).toEqual(["Identity", 0]);
});
