import * as fc from "fast-check";
import { expect, test } from "vitest";
import { clusterConditions } from "#/operator/plan/cluster/status/cluster-conditions.ts";
import { memberTable } from "#/operator/plan/cluster/status/member-table.ts";
import { plan } from "#/operator/plan/plan.ts";
import { claim, learnerAt, NOW_MS, observed, pod, running, unreachable, voter, waiting } from "../observed.ts";

const DAMAGE = [{ file: "f", reason: "r" }];
const oftenFirst = (usual, ...others) =>
  fc.oneof({ arbitrary: fc.constant(usual), weight: 2 }, { arbitrary: fc.constantFrom(...others), weight: 1 });

/** Generates the pod, the claim and the member of an ordinal. Each of them may be missing. */
const slot = (ordinal) =>
  fc.record({
    pod: oftenFirst(
      pod(ordinal),
      undefined,
      unreachable(ordinal),
      waiting(ordinal, "Empty"),
      pod(ordinal, { terminating: true }),
      pod(ordinal, { upToDate: false }),
      pod(ordinal, { process: running(ordinal, { damage: DAMAGE }) }),
    ),
    claim: oftenFirst(claim(ordinal), undefined, claim(ordinal, { terminating: true })),
    member: oftenFirst(voter(ordinal), undefined, learnerAt(ordinal)),
  });

const operation = fc.record({
  type: fc.constantFrom("ScaleUp", "ScaleDown", "Replace", "Renew", "Rollout"),
  phase: fc.constantFrom("Wait", "DeletePod", "DeleteClaim", "RemoveMember"),
  target: fc.constantFrom("x-0", "x-2"),
  startedMs: fc.constantFrom(NOW_MS, 0),
  attempt: fc.constant(1),
});

const partialCluster = fc
  .record({
    slots: fc.tuple(slot(0), slot(1), slot(2)),
    cluster: fc.record({ desired: fc.constantFrom(3, 1, 5), replacesDamaged: fc.boolean() }),
    hasList: oftenFirst(true, false),
    statefulSet: oftenFirst({ replicas: 3, templateObserved: true }, undefined),
    recorded: fc.record({
      clusterId: fc.constant("c1"),
      operation: fc.option(operation, { nil: undefined }),
      members: fc.constantFrom(
        [],
        [{ name: "x-2", id: "m2", damage: { since: "2026-01-01T00:00:00Z", findings: DAMAGE } }],
      ),
    }),
  })
  .map(({ slots, hasList, ...overrides }) => {
    const all = (part) => slots.flatMap((each) => each[part] ?? []);
    return observed(3, {
      ...overrides,
      pods: all("pod"),
      claims: all("claim"),
      members: hasList ? all("member") : undefined,
    });
  });

test("the plan and the status can describe a cluster in which any pods, claims and members are missing", async () => {
  await fc.assert(
    fc.property(partialCluster, (observation) => {
      const decision = plan(observation);
      const described = [decision, ...clusterConditions(observation, decision), ...memberTable(observation)];
      expect(described.map(({ message }) => message).join("\n")).not.toMatch(/undefined|NaN/);
    }),
    { numRuns: 500 },
  );
});

test("without a member list, the operator neither changes the membership nor deletes a claim", async () => {
  await fc.assert(
    fc.property(partialCluster, (observation) => {
      const { step } = plan({ ...observation, members: undefined });
      expect(["Wait", "ScaleStatefulSet", "DeletePod"]).toContain(step.kind);
    }),
    { numRuns: 150 },
  );
});
