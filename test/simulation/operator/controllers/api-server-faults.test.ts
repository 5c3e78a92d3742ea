import { afterEach, beforeEach, expect, test } from "vitest";
import { findCondition } from "../../../../operator/types/condition.ts";
import type { FakeCall } from "../../../support/fake-kube/fake-kube.ts";
import { etcdCluster, PLAIN } from "../../../support/operator-objects.ts";
import { OperatorHarness } from "./operator-harness.ts";

const EVENTS = "events.k8s.io/v1/events";

let operator: OperatorHarness;
/** UIDs of the pods before any fault is injected. */
let originalPods: readonly string[];

beforeEach(async () => {
  operator = await OperatorHarness.start();
  operator.objects.create("clusters", etcdCluster({ replicas: 3, ...PLAIN }));
  await operator.until("the cluster is founded", () => operator.isHealthy);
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

test("the API server is away for a minute: the members go on, and so does the operator afterwards", async () => {
  await operator.kube.down();
  await operator.advance(30_000);
  // The operator gets no watch event for a change that is made during the outage.
  scaleToFive();
  await operator.advance(30_000);
  expect(new Set([...operator.members.processes.values()].map(({ podUid }) => podUid))).toEqual(new Set(originalPods));
  await operator.kube.up();
  await operator.until("five members are there", () => operator.isHealthy);
  expectScaledToFive();
});

test("the API server forgets what happened: everything is listed again", async () => {
  operator.kube.mute();
  scaleToFive();
  operator.kube.store.compact();
  operator.kube.endWatches();
  await operator.advance(1000);
  await operator.until("five members are there", () => {
    // Keep compacting the history on every poll.
    operator.kube.store.compact();
    return operator.isHealthy;
  });
  expectScaledToFive();
});

test("the API server has no time for every other call", async () => {
  let calls = 0;
  const busy = { kind: "status", code: 429, reason: "TooManyRequests", retryAfterSeconds: 1 } as const;
  operator.kube.fail(() => (calls++ % 2 === 0 ? busy : undefined));
  scaleToFive();
  await operator.until("five members are there", () => operator.isHealthy);
  expectScaledToFive();
  expect(calls).toBeGreaterThan(20);
});

test("every write meets a conflict at its first try", async () => {
  const attempted = new Set<string>();
  operator.kube.fail(({ verb, resource, name, subresource, body }: FakeCall) => {
    const isWrite = verb === "patch" || verb === "update" || verb === "delete" || verb === "apply";
    const write = JSON.stringify([verb, resource, name, subresource, body]);
    if (!isWrite || resource === EVENTS || attempted.has(write)) return undefined;
    attempted.add(write);
    return { kind: "status", code: 409, reason: "Conflict" };
  });
  scaleToFive();
  await operator.until("five members are there", () => operator.isHealthy);
  expectScaledToFive();
  expect(attempted.size).toBeGreaterThan(10);
});

test("two operators act at once, as they do when one does not know yet that it leads no more", async () => {
  await operator.startProcess();
  scaleToFive();
  await operator.until("five members are there", () => operator.isHealthy);
  expectScaledToFive();
  operator.objects.patch("clusters", "x", { spec: { replicas: 1 } });
  await operator.until("one member is left", () => operator.isHealthy && podUids().length === 1);
  expect(podUids()).toEqual([originalPods[0]]);
  expect([...operator.members.rafts.values()][0]?.membersCreated).toBe(5);
});

test("an admission webhook hangs at each write of one object: it is told within a minute, and the rest goes on", async () => {
  operator.kube.fail(({ verb, resource }) =>
    verb === "apply" && resource === "v1/services" ? { kind: "hang" } : undefined,
  );
  operator.objects.delete("services", "x-client");
  scaleToFive();
  const startMs = operator.nowMs;
  const progressing = () => findCondition(operator.cluster().status?.conditions, "Progressing");
  await operator.until("it is told", () => progressing()?.reason === "ObjectRefused");
  expect(operator.nowMs - startMs).toBeLessThan(60_000);
  await operator.until("five members are there", () => operator.cluster().status?.readyReplicas === 5);
  expect(progressing()?.reason).toBe("ObjectRefused");
  operator.kube.heal();
  await operator.until("all is as wanted", () => operator.isHealthy);
  expectScaledToFive();
});
