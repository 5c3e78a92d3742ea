import { afterEach, beforeEach, expect, test } from "vitest";
import { findCondition } from "#/operator/types/condition.ts";
import type { FakeCall } from "#/test/support/fake-kube/fake-kube.ts";
import { etcdCluster, PLAIN } from "#/test/support/operator/operator-objects.ts";
import { OperatorHarness } from "./operator-harness.ts";

const EVENTS = "events.k8s.io/v1/events";

let operator: OperatorHarness;
/** UIDs of the pods before any fault is injected. */
let originalPods: readonly string[];

beforeEach(async () => {
  operator = await OperatorHarness.start();
  operator.objects.create("clusters", etcdCluster({ replicas: 3, ...PLAIN }));
  await operator.runUntil("the cluster is bootstrapped", () => operator.isHealthy);
  originalPods = podUids();
});
afterEach(() => operator.stop());

function podUids(): readonly string[] {
  return operator.objects.list("pods").map(({ metadata }) => metadata.uid);
}

function scaleToFive(): void {
  operator.objects.patch("clusters", "x", { spec: { replicas: 5 } });
}

/** Asserts that the cluster scaled from three to five members exactly once, without restarting the original pods. */
function expectScaledToFive(): void {
  const [raft] = operator.members.rafts.values();
  expect(raft?.voters.length).toBe(5);
  expect(raft?.membersCreated).toBe(5);
  expect(operator.environment.podsCreated).toBe(5);
  expect(podUids()).toEqual(expect.arrayContaining([...originalPods]));
  expect(operator.members.rafts.size).toBe(1);
}

test("members keep running during a one-minute API server outage, and the operator resumes afterward", async () => {
  await operator.kube.down();
  await operator.advance(30_000);
  // The operator gets no watch event for a change that is made during the outage.
  scaleToFive();
  await operator.advance(30_000);
  expect(new Set([...operator.members.processes.values()].map(({ podUid }) => podUid))).toEqual(new Set(originalPods));
  await operator.kube.up();
  await operator.runUntil("there are five members", () => operator.isHealthy);
  expectScaledToFive();
});

test("lists all objects again after the API server compacts its watch history", async () => {
  operator.kube.mute();
  scaleToFive();
  operator.kube.store.compact();
  operator.kube.endWatches();
  await operator.advance(1000);
  await operator.runUntil("there are five members", () => {
    // Keep compacting the history on every poll.
    operator.kube.store.compact();
    return operator.isHealthy;
  });
  expectScaledToFive();
});

test("scales up although the API server throttles every other request", async () => {
  let calls = 0;
  const busy = { kind: "status", code: 429, reason: "TooManyRequests", retryAfterSeconds: 1 } as const;
  operator.kube.fail(() => (calls++ % 2 === 0 ? busy : undefined));
  scaleToFive();
  await operator.runUntil("there are five members", () => operator.isHealthy);
  expectScaledToFive();
  expect(calls).toBeGreaterThan(20);
});

test("scales up although every write hits a conflict on its first attempt", async () => {
  const attempted = new Set<string>();
  operator.kube.fail(({ verb, resource, name, subresource, body }: FakeCall) => {
    const isWrite = verb === "patch" || verb === "update" || verb === "delete" || verb === "apply";
    const write = JSON.stringify([verb, resource, name, subresource, body]);
    if (!isWrite || resource === EVENTS || attempted.has(write)) return undefined;
    attempted.add(write);
    return { kind: "status", code: 409, reason: "Conflict" };
  });
  scaleToFive();
  await operator.runUntil("there are five members", () => operator.isHealthy);
  expectScaledToFive();
  expect(attempted.size).toBeGreaterThan(10);
});

test("scales correctly with two active operators, as when one has not yet noticed that it lost leadership", async () => {
  await operator.startProcess();
  scaleToFive();
  await operator.runUntil("there are five members", () => operator.isHealthy);
  expectScaledToFive();
  operator.objects.patch("clusters", "x", { spec: { replicas: 1 } });
  await operator.runUntil("one member is left", () => operator.isHealthy && podUids().length === 1);
  expect(podUids()).toEqual([originalPods[0]]);
  expect([...operator.members.rafts.values()][0]?.membersCreated).toBe(5);
});

test("reports within a minute that an admission webhook hangs on every write of one object, and continues other work", async () => {
  operator.kube.fail(({ verb, resource }) =>
    verb === "apply" && resource === "v1/services" ? { kind: "hang" } : undefined,
  );
  operator.objects.delete("services", "x-client");
  scaleToFive();
  const startMs = operator.nowMs;
  const progressing = () => findCondition(operator.cluster().status?.conditions, "Progressing");
  await operator.runUntil("the status reports the refusal", () => progressing()?.reason === "ObjectRefused");
  expect(operator.nowMs - startMs).toBeLessThan(60_000);
  await operator.runUntil("there are five members", () => operator.cluster().status?.readyReplicas === 5);
  expect(progressing()?.reason).toBe("ObjectRefused");
  operator.kube.heal();
  await operator.runUntil("the cluster is healthy", () => operator.isHealthy);
  expectScaledToFive();
});
