import { expect, test } from "vitest";
import { wait } from "../../../operator/plan/cluster/make-decision.ts";
import { plan } from "../../../operator/plan/plan.ts";
import { explore } from "./explorer.ts";
import { createExploration, runAndReport } from "./runs.ts";

const RUN = { members: 3, faults: 1, removed: "Tell", nodes: true } as const;

test.each([
  { name: "any operation", run: RUN },
  { name: "a recovery", run: { ...RUN, faults: 0, recovered: true } },
])("whenever a node dies or is cordoned during $name, the cluster can finish or go back", ({ run }) => {
  expect(runAndReport(run).states).toBeGreaterThan(1000);
});

const withoutNode = (object) => ({ ...object, node: undefined });

function waitForEveryPod(observation) {
  const decision = plan(observation);
  const shouldWait = decision.step.kind === "AbandonReplacement" && observation.pods.length > 0;
  return shouldWait ? wait("RestoreFailed", "waiting for the last pod to stop", 1, decision.operation) : decision;
}

test.each([
  {
    name: "begins a restore beside a dead node",
    bug: (observation) =>
      plan({ ...observation, pods: observation.pods.map((pod) => (pod.ready ? pod : withoutNode(pod))) }),
    violation: /a restore begins, although pod \d is on a dead node/,
  },
  {
    name: "waits for a pod on a dead node before it rolls back",
    bug: waitForEveryPod,
    violation: /dead nodes stay dead.*gets stuck[^]*waiting for the last pod/,
  },
  {
    name: "ignores the nodes of volumes",
    bug: (observation) => plan({ ...observation, claims: observation.claims.map(withoutNode) }),
    violation: /cordoned node|first volume's node/,
  },
])("detects a planner that $name", ({ bug, violation }) => {
  const exploration = createExploration(RUN);
  const starts = exploration.starts.filter(({ restore }) => restore);
  expect(() => explore({ ...exploration, starts, plan: bug })).toThrow(violation);
});
