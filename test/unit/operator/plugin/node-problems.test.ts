import { expect, test } from "vitest";
import { findProblems } from "../../../../operator/plugin/status/problems.ts";
import { etcdCluster } from "../../../support/operator/operator-objects.ts";

test("the plugin lists a dead node once, with its runbook, and the warning about a majority", () => {
  const cluster = etcdCluster();
  const conditions = [
    { type: "Progressing", status: "False", reason: "MemberUnhealthy" },
    { type: "Degraded", status: "True", reason: "NodeUnreachable" },
    { type: "MajorityColocated", status: "True", reason: "MajorityInOneZone" },
  ].map((condition) => ({ ...condition, message: "", lastTransitionTime: "" }));
  const status = { observedGeneration: cluster.metadata.generation, conditions };
  expect(findProblems({ ...cluster, status }, undefined, 0)).toMatchObject([
    { reason: "NodeUnreachable", remedy: "Follow docs/runbooks/node-unreachable.md." },
    { reason: "MajorityInOneZone" },
  ]);
});
