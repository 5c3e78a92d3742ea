import { afterEach, beforeEach, expect, test } from "vitest";
import { etcdCluster, PLAIN } from "#/test/support/operator/operator-objects.ts";
import { OperatorHarness } from "./operator-harness.ts";

const QUIET_MS = 120_000;

let operator: OperatorHarness;

beforeEach(async () => {
  operator = await OperatorHarness.start();
  operator.objects.create("clusters", etcdCluster({ replicas: 3, ...PLAIN }));
  await operator.runUntil("the cluster is bootstrapped", () => operator.isHealthy);
  await operator.advance(QUIET_MS);
});
afterEach(() => operator.stop());

test("a cluster in its desired state causes no API requests other than lists and watches", async () => {
  const callsBefore = operator.kube.calls.length;
  await operator.advance(QUIET_MS);
  expect(operator.kube.calls.slice(callsBefore).filter(({ verb }) => verb !== "watch" && verb !== "list")).toEqual([]);
});

test("a newly started operator applies each object once, and does not write the status", async () => {
  const writesBefore = operator.kube.writes.length;
  await operator.startProcess();
  await operator.advance(QUIET_MS);
  const writes = operator.kube.writes.slice(writesBefore).map(({ verb, name }) => `${verb} ${name ?? ""}`);
  const sameNameWrites = Array.from({ length: 3 }, () => "apply x-kvorum");
  expect(writes.toSorted()).toEqual([
    "apply x",
    "apply x-client",
    "apply x-connection",
    ...sameNameWrites,
    "apply x-peers",
  ]);
});
