import { expect, test } from "vitest";
import { clusterSummary } from "#/operator/plugin/status/cluster-summary.ts";
import { statusText } from "#/operator/plugin/status/status-text.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";

const NAMES = ["x-0", "x-1", "x-2"];
const role = (name) => (name === "x-0" ? "Leader" : "Follower");
const metrics = (hasLeader, isLeader) => `etcd_server_has_leader ${hasLeader}\netcd_server_is_leader ${isLeader}\n`;

/** Summarizes a cluster whose three pods are ready, and whose status says that x-0 leads three healthy members. */
function summarize(texts, overrides = {}, podsReady = "True") {
  const status = {
    observedGeneration: etcdCluster().metadata.generation,
    leader: "x-0",
    readyReplicas: 3,
    members: NAMES.map((name) => ({ name, role: role(name), phase: "Running", healthy: true })),
    conditions: [{ type: "Ready", status: "True", reason: "ClusterAvailable", message: "" }],
    ...overrides,
  };
  const pods = NAMES.map((name) => ({
    metadata: { name },
    status: { conditions: [{ type: "Ready", status: podsReady }] },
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

test("a quorum loss stays the headline when the survivor's pod becomes unready before the operator's next write", () => {
  const conditions = [{ type: "Available", status: "False", reason: "QuorumLost", message: "no quorum" }];
  const members = NAMES.map((name) => ({ name, phase: "Running", healthy: false }));
  const summary = summarize({}, { readyReplicas: 1, members, conditions }, "False");
  expect(summary).toMatchObject({ stale: false, state: "Critical" });
});

const condition = (type, status) => ({ type, status, reason: "MembersUnreachable", message: "cut off" });
const text = (summary) => statusText(summary, 0, (_style, plain) => plain);

test.each([
  [NAMES, "3 of 3 healthy, leader x-0"],
  [["x-1"], "1 of 3 healthy, 2 unknown, leader unknown"],
  [[], "an unknown number of 3 healthy, leader unknown"],
])("if the operator is cut off, and the plugin reaches %j, the members are %s", (reached, expected) => {
  const texts = Object.fromEntries(reached.map((name) => [name, metrics(1, Number(name === "x-0"))]));
  const summary = summarize(texts, {
    leader: "",
    members: NAMES.map((name) => ({ name, phase: "Unreachable", healthy: false, healthUnknown: true })),
    conditions: [condition("Ready", "Unknown"), condition("Available", "Unknown"), condition("Degraded", "True")],
  });
  expect(text(summary)).toMatch(new RegExp(`^Status: +Unknown \\(MembersUnreachable\\)\nMembers: +${expected}$`, "m"));
  expect(text(summary)).toContain("cut off. Follow docs/runbooks/members.md#membersunreachable.");
});

test.each([
  [3, "2 of 3 voters healthy, 1 learner, leader x-0"],
  [2, "2 of 2 voters healthy, 1 learner, 3 desired, leader x-0"],
])("with %i voters, a healthy learner is counted apart: %s", (voters, expected) => {
  const roles = ["Leader", "Follower", "Learner"];
  const members = NAMES.map((name, index) => ({ name, role: roles[index], phase: "Running", healthy: true }));
  expect(text(summarize({}, { voters, members }))).toContain(` ${expected}\n`);
});

test("a member's progress is shown with its age, unless the status is stale", () => {
  const figures = { doneBytes: 25 * 2 ** 30, totalBytes: 100 * 2 ** 30, updatedAt: new Date(-3000).toISOString() };
  const members = NAMES.map((name) => ({ name, role: role(name), phase: "Running", healthy: true }));
  const status = { members: members.with(2, { ...members[2], progress: { step: "ReceivingSnapshot", ...figures } }) };
  expect(text(summarize({}, status))).toMatch(
    /^Progress: +x-2 is receiving a snapshot: 25 GiB of 100 GiB \(25%\), updated 3s ago$/m,
  );
  expect(text(summarize({ "x-2": metrics(0, 0) }, status))).not.toContain("Progress:");
});
