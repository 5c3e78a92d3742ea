import { expect, test } from "vitest";
import { clusterSummary } from "../../../../operator/plugin/status/cluster-summary.ts";
import { etcdCluster } from "../../../support/operator/operator-objects.ts";

const NAMES = ["x-0", "x-1", "x-2"];
const role = (name) => (name === "x-0" ? "Leader" : "Follower");
const metrics = (hasLeader, isLeader) => `etcd_server_has_leader ${hasLeader}\netcd_server_is_leader ${isLeader}\n`;

/** Summarizes a cluster whose three pods are ready, and whose status says that x-0 leads three healthy members. */
function summarize(texts, overrides = {}) {
  const status = {
    leader: "x-0",
    readyReplicas: 3,
    members: NAMES.map((name) => ({ name, role: role(name), phase: "Running", healthy: true })),
    conditions: [{ type: "Ready", status: "True", reason: "ClusterAvailable", message: "" }],
    ...overrides,
  };
  const pods = NAMES.map((name) => ({
    metadata: { name },
    status: { conditions: [{ type: "Ready", status: "True" }] },
  }));
  const scrapes = { texts: new Map(Object.entries(texts)), failures: [] };
  return clusterSummary({ cluster: { ...etcdCluster(), status }, pods, scrapes, nowMs: 0 });
}

test.each([
  [
    "a dead leader whose pod is still ready",
    { "x-1": metrics(1, 1), "x-2": metrics(1, 0) },
    "x-1",
    "Unreachable Healthy Healthy",
  ],
  ["a lone survivor", { "x-2": metrics(0, 0) }, undefined, "Unreachable Unreachable NoLeader"],
])("the members' metrics reveal %s", (_name, texts, leader, states) => {
  const summary = summarize(texts);
  expect(summary).toMatchObject({ stale: true, ready: false, leader });
  expect(summary.members.map(({ current }) => current).join(" ")).toBe(states);
});

test("a new leader is shown at once, and does not make the status stale", () => {
  const texts = { "x-0": metrics(1, 0), "x-1": metrics(1, 1), "x-2": metrics(1, 0) };
  expect(summarize(texts)).toMatchObject({ stale: false, ready: true, leader: "x-1" });
});

test("an outage that has ended without an operator is reported as stale", () => {
  const conditions = [{ type: "Available", status: "False", reason: "QuorumLost", message: "no quorum" }];
  const { members, problems } = summarize({}, { readyReplicas: 0, members: [], conditions });
  expect(members.map(({ healthy }) => healthy)).toEqual([true, true, true]);
  expect(problems.map(({ message }) => message)).toContain("as last recorded, no quorum");
});
