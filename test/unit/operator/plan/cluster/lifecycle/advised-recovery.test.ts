import * as fc from "fast-check";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { recoveryPossible, withSurvivors } from "#/operator/plan/cluster/lifecycle/recovery-possible.ts";
import { plan } from "#/operator/plan/plan.ts";
import { claim, observed, pod, running, waiting } from "#/test/unit/operator/plan/observed.ts";
import { partner } from "../partner/sites.ts";

const member = fc.record({
  term: fc.integer({ min: 1, max: 2 }),
  index: fc.integer({ min: 10, max: 13 }),
  unapplied: fc.nat(5),
  fault: fc.constantFrom("None", "None", "None", "Damaged", "Corrupt", "Learner", "Deleted"),
});

/** Returns a site of seven that has lost its quorum or its primary, and all disks but those of `members`. */
function site(members, isStandby) {
  const pods = Array.from({ length: 7 }, (_, ordinal) => {
    if (!members[ordinal]) return waiting(ordinal, "Empty");
    const { term, index, unapplied, fault } = members[ordinal];
    const process = running(ordinal, {
      healthy: false,
      memberId: String(ordinal + 1),
      lastEntry: { term, index },
      revision: index - unapplied,
      raftIndex: index - unapplied,
      isLearner: fault === "Learner",
      errors: fault === "Corrupt" ? [`memberID:${ordinal + 1} alarm:CORRUPT`] : [],
      damage: fault === "Damaged" ? [{ file: "f", reason: "r" }] : [],
    });
    return pod(ordinal, { process });
  });
  const claims = pods.map(({ ordinal }) => claim(ordinal, { terminating: members[ordinal]?.fault === "Deleted" }));
  return observed(7, { members: undefined, pods, claims, ...(isStandby && { partner: partner("Standby") }) });
}

function expectAccepted(observation, request) {
  const recovery = { isCurrent: true, snapshots: [], ...request };
  expect(plan({ ...observation, recovery })).toMatchObject({ reason: "Recovering" });
}

test("the operator accepts the request that its status advises, and that of each survivor's row", async () => {
  await fc.assert(
    fc.property(fc.array(member, { minLength: 1, maxLength: 3 }), fc.boolean(), (members, isStandby) => {
      fc.pre(members.some(({ fault }) => fault !== "Learner"));
      const observation = site(members, isStandby);
      const decision = plan(observation);
      const [, advice] = recoveryPossible(observation, decision).message.split("set spec.recovery: ");
      const { storeRef, ...request } = parse(advice);
      expectAccepted(observation, { ...request, isInPlace: !storeRef });
      for (const { name, survivor } of withSurvivors(observation.pods, observation, decision))
        if (survivor)
          expectAccepted(observation, { member: name, insteadOf: survivor.insteadOf, isInPlace: !survivor.needsStore });
    }),
    { numRuns: 500 },
  );
});
