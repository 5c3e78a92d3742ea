import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { leaseKind } from "#/operator/kube/kinds.ts";
import type { KubeClient } from "#/operator/kube/kube-client.ts";
import { LeaderElector } from "#/operator/kube/leader-elector.ts";
import { KubeHarness, target } from "#/test/support/fake-kube/kube-harness.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const lease = { namespace: "operator", name: "kvorum-operator" };
const leaseTarget = target("coordination.k8s.io/v1/leases", "operator", "kvorum-operator");

/**
 * A process that takes part in the election. It has its own clock, so that its timers do not run while it is paused.
 */
class Candidate {
  readonly clock = new ManualClock();
  readonly events: string[] = [];
  readonly client: KubeClient;
  readonly elector: LeaderElector;
  isPaused = false;

  constructor(harness: KubeHarness, identity: string) {
    this.client = harness.client({ clock: this.clock });
    this.elector = new LeaderElector({
      client: this.client,
      clock: this.clock,
      random: () => 0,
      lease,
      leaseMetadata: { labels: { team: "a" } },
      identity,
      onAcquired: () => this.events.push("acquired"),
      onLost: (reason) => this.events.push(`lost: ${reason}`),
      onProblem: (_problem, { fault }) => this.events.push(fault.kind),
    });
  }
}

let harness: KubeHarness;
let candidates: Candidate[];

beforeEach(async () => {
  harness = await KubeHarness.start();
  candidates = [];
});
afterEach(async () => {
  harness.kube.heal();
  await Promise.all(candidates.map(({ elector }) => elector.stop()));
  await harness.stop();
});

function startCandidate(identity: string): Candidate {
  const candidate = new Candidate(harness, identity);
  candidates.push(candidate);
  candidate.elector.start();
  return candidate;
}

/** Advances all clocks in steps, and checks after each step that there is at most one leader. */
async function advanceTime(ms: number, stepMs = 500): Promise<void> {
  for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += stepMs) {
    for (const { clock, isPaused } of candidates) {
      // Time also passes for a paused process, but its timers do not run.
      if (isPaused) clock.nowMs += stepMs;
      else clock.advance(stepMs);
    }
    await harness.waitForResponses();
    expect(holders().length).toBeLessThanOrEqual(1);
  }
}

const holders = () => candidates.filter(({ elector }) => elector.isLeader());
const holderInLease = () =>
  (harness.kube.store.find(leaseTarget)?.["spec"] as { holderIdentity: string } | undefined)?.holderIdentity;

describe("an election", () => {
  test("the Lease has the configured labels from its creation, and regains them with a renewal", async () => {
    const labels: unknown[] = [];
    harness.kube.store.onChange(({ object }) => labels.push(object.metadata.labels));
    startCandidate("a");
    await advanceTime(500);
    const patch = { metadata: { labels: { team: null, tool: "b" } } };
    harness.kube.store.mergePatch(leaseTarget, patch, { manager: "another-tool", isStatus: false });
    await advanceTime(5000);
    expect([labels[0], labels.at(-1)]).toEqual([{ team: "a" }, { team: "a", tool: "b" }]);
  });

  test("a single candidate is elected at once, and renews the Lease with one call every two seconds", async () => {
    const a = startCandidate("a");
    await advanceTime(0);
    await harness.until("the lease", () => a.elector.isLeader());
    expect(harness.kube.store.get(leaseTarget)["spec"]).toMatchObject({
      holderIdentity: "a",
      leaseDurationSeconds: 15,
      leaseTransitions: 0,
      acquireTime: expect.stringMatching(/T.*\.\d{6}Z$/) as unknown,
    });
    const before = harness.kube.calls.length;
    await advanceTime(10_000);
    expect(harness.kube.calls.slice(before).map(({ verb }) => verb)).toEqual(Array(5).fill("update"));
    expect(a.events).toEqual(["acquired"]);
  });

  test("one of two concurrent candidates wins, and the other waits", async () => {
    const [a, b] = [startCandidate("a"), startCandidate("b")];
    await harness.until("a leader", () => holders().length === 1);
    await advanceTime(30_000, 1000);
    expect([...a.events, ...b.events]).toEqual(["acquired"]);
    expect(a.elector.holder()).toBe(b.elector.holder());
  });

  test("the next candidate is elected as soon as the leader shuts down gracefully", async () => {
    const a = startCandidate("a");
    await harness.until("candidate a to become the leader", () => a.elector.isLeader());
    const b = startCandidate("b");
    await advanceTime(4000);
    await a.elector.stop();
    expect(holderInLease()).toBe("");
    expect(a.elector.isLeader()).toBe(false);
    await advanceTime(2500);
    expect(b.elector.isLeader()).toBe(true);
    expect(harness.kube.store.get(leaseTarget)["spec"]).toMatchObject({ holderIdentity: "b", leaseTransitions: 1 });
    expect(a.events).toEqual(["acquired"]);
  });

  test("the next candidate is elected after the leader crashes, but only once the Lease has expired", async () => {
    const a = startCandidate("a");
    await harness.until("candidate a to become the leader", () => a.elector.isLeader());
    const b = startCandidate("b");
    await advanceTime(2000);
    a.isPaused = true;
    a.client.close();
    await advanceTime(14_500);
    expect(b.elector.isLeader()).toBe(false);
    await advanceTime(4000);
    expect(b.events).toEqual(["acquired"]);
  });
});

describe("a leader", () => {
  test("a leader that resumes after a long pause detects from its clock that it has lost leadership", async () => {
    const a = startCandidate("a");
    await harness.until("candidate a to become the leader", () => a.elector.isLeader());
    const b = startCandidate("b");
    a.isPaused = true;
    await advanceTime(20_000);
    expect(b.elector.isLeader()).toBe(true);
    // No timer has run and no response has arrived since the pause, but the old leader must already refuse to act.
    expect(a.events).toEqual(["acquired"]);
    expect(a.elector.isLeader()).toBe(false);
    a.isPaused = false;
    await advanceTime(500);
    expect(a.events.at(-1)).toMatch(/^lost: /);
    expect(b.events).toEqual(["acquired"]);
  });

  test("a leader that cannot reach the server steps down before another candidate can take over", async () => {
    const [a, b] = [startCandidate("a"), startCandidate("b")];
    await harness.until("a leader", () => holders().length === 1);
    const [leader] = holders();
    const other = leader === a ? b : a;
    harness.kube.fail(({ body }) => {
      const identity = (body["spec"] as { holderIdentity?: string } | undefined)?.holderIdentity;
      return identity !== undefined && identity !== "x" && leader === (identity === "a" ? a : b)
        ? { kind: "hang" }
        : undefined;
    });
    // `advanceTime` checks after each step that there are never two leaders.
    await advanceTime(30_000);
    expect(leader!.events.at(-1)).toBe("lost: the Lease could not be renewed for 10 s");
    expect(leader!.elector.isLeader()).toBe(false);
    expect(other.elector.isLeader()).toBe(true);
  });

  test.each(["down", "500", "429", "conflict on every write"])(
    "a leader survives a short API server fault (%s), but not a long one",
    async (fault) => {
      const a = startCandidate("a");
      await harness.until("candidate a to become the leader", () => a.elector.isLeader());
      const injectFault = async () => {
        if (fault === "down") return harness.kube.down();
        const code = fault === "conflict on every write" ? 409 : Number(fault);
        harness.kube.fail(({ verb }) =>
          verb === "update" ? { kind: "status", code, reason: code === 409 ? "Conflict" : "" } : undefined,
        );
      };
      const clearFault = async () => {
        if (fault === "down") await harness.kube.up();
        harness.kube.heal();
      };
      await injectFault();
      await advanceTime(7000);
      expect(a.elector.isLeader()).toBe(true);
      await clearFault();
      await advanceTime(12_000);
      expect(a.elector.isLeader()).toBe(true);
      await injectFault();
      await advanceTime(11_000);
      await clearFault();
      expect(a.events.at(-1)).toBe("lost: the Lease could not be renewed for 10 s");
      await advanceTime(5000);
      expect(a.elector.isLeader()).toBe(false);
    },
  );

  test("a leader keeps leadership if the response to a successful Lease renewal is lost", async () => {
    const a = startCandidate("a");
    await harness.until("candidate a to become the leader", () => a.elector.isLeader());
    harness.kube.fail(({ verb }) => (verb === "update" ? { kind: "lost-answer" } : undefined), 1);
    await advanceTime(12_000);
    expect(a.elector.isLeader()).toBe(true);
    expect(a.events).toEqual(["acquired", "Unavailable"]);
  });

  test("a leader that finds another holder in the Lease steps down at once", async () => {
    const a = startCandidate("a");
    await harness.until("candidate a to become the leader", () => a.elector.isLeader());
    harness.kube.store.mergePatch(leaseTarget, { spec: { holderIdentity: "b" } }, { manager: "b", isStatus: false });
    await advanceTime(2500);
    expect(a.events).toEqual(["acquired", "lost: b has acquired the Lease"]);
  });

  test("a leader re-creates its Lease if the Lease is deleted", async () => {
    const a = startCandidate("a");
    await harness.until("candidate a to become the leader", () => a.elector.isLeader());
    harness.kube.store.delete(leaseTarget, {});
    await advanceTime(5000);
    expect(holderInLease()).toBe("a");
    expect(a.events.filter((line) => line.startsWith("lost"))).toEqual([]);
  });
});

test("a candidate measures the Lease's expiry by its own clock, not by timestamps that others wrote", async () => {
  const writer = { manager: "c", isStatus: false };
  const spec = { holderIdentity: "c", leaseDurationSeconds: 15, renewTime: "1999-01-01T00:00:00.000000Z" };
  harness.kube.store.create(
    leaseTarget,
    { apiVersion: leaseKind.apiVersion, kind: "Lease", metadata: lease, spec },
    writer,
  );
  const a = startCandidate("a");
  await advanceTime(14_000);
  expect(a.elector.isLeader()).toBe(false);
  await advanceTime(4000);
  expect(a.elector.isLeader()).toBe(true);
});

/** Returns a deterministic generator of pseudorandom numbers from 0 up to, but excluding, 1. */
function seededRandom(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state * 1_103_515_245 + 12_345) % 2_147_483_648;
    return state / 2_147_483_648;
  };
}

test.each(Array.from({ length: 8 }, (_, index) => index + 1))(
  "under random faults (seed %i), at most one of five candidates is the leader, and there is a leader after the faults stop",
  async (seed) => {
    for (const name of ["a", "b", "c", "d", "e"]) startCandidate(name);
    const random = seededRandom(seed);
    harness.kube.fail(() => {
      const roll = random();
      if (roll < 0.1) return { kind: "hang" };
      if (roll < 0.2) return { kind: "lost-answer" };
      return roll < 0.3 ? { kind: "status", code: 503 } : undefined;
    });
    let stepsWithLeader = 0;
    for (let index = 0; index < 90; index++) {
      for (const candidate of candidates) if (random() < 0.1) candidate.isPaused = !candidate.isPaused;
      await advanceTime(1000, 1000);
      stepsWithLeader += holders().length;
    }
    expect(stepsWithLeader).toBeGreaterThan(10);
    harness.kube.heal();
    for (const candidate of candidates) candidate.isPaused = false;
    startCandidate("f");
    await advanceTime(30_000, 1000);
    expect(holders().length).toBe(1);
  },
);
