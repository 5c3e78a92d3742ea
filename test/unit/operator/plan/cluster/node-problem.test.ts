import { expect, test } from "vitest";
import { nodeProblem } from "#/operator/plan/cluster/node-problem.ts";
import { claim, NOW_MS, observed, running, unreachable } from "../observed.ts";

const STUCK = unreachable(0, { terminating: true, sinceMs: NOW_MS - 90_000, node: { name: "n", state: "Unknown" } });
const problemOf = (fields) => nodeProblem(observed(1, { pods: [{ ...STUCK, ...fields }] }), 0);

test("a node is suspected once the deletion of its silent pod has taken 90 seconds", () => {
  expect(problemOf({}).message).toMatch(/^x-0 cannot be deleted from the node n: .*out-of-service/);
});

test.each([
  ["the deletion is younger", { sinceMs: STUCK.sinceMs + 1 }],
  ["the pod is not being deleted", { terminating: false }],
  ["the pod responds", { process: running(0) }],
  ["the node is ready", { node: { name: "n", state: "Ready" } }],
])("the user is not advised to fence a node if %s", (_, fields) => {
  expect(problemOf(fields)).toBeUndefined();
});

test("a lost node stops being a problem once its claim is being deleted", () => {
  const node = { name: "n", state: "Gone" };
  const reason = (terminating) => nodeProblem(observed(0, { claims: [claim(0, { node, terminating })] }), 0)?.reason;
  expect([reason(false), reason(true)]).toEqual(["NodeGone", undefined]);
});
