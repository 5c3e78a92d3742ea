import { waitUntil } from "../../support/time/wait-until.ts";
import type { Scenario } from "../harness/scenario.ts";

/** A scale-up is reverted while a member is joining. */
export const scenario: Scenario = {
  title: "scale from 3 members to 5, and back to 3 while a new member is a learner",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 });
    await cluster.waitUntilSettled(3);
    const originalMembers = await cluster.memberIds();
    await cluster.scale(5);
    await waitUntil(
      "a fourth member has joined as a learner",
      () =>
        (cluster.observer.observations.at(-1)?.members ?? []).some(({ isLearner }) => isLearner) ? true : undefined,
      { timeoutMs: 120_000 },
    );
    await cluster.scale(3);
    const time = await cluster.waitUntilSettled(3);
    test.report(`the cluster has three members again after ${time}`);
    const finalMembers = await cluster.memberIds();
    test.check(
      [...originalMembers].every(([name, id]) => finalMembers.get(name) === id) && finalMembers.size === 3,
      `they are the three original members: ${[...finalMembers].map(([name, id]) => `${name} ${id}`).join(", ")}`,
    );
    const claims = await waitUntil("two claims are deleted", async () => {
      const currentClaims = await cluster.claims();
      return currentClaims.size === 3 ? currentClaims : undefined;
    });
    test.check(claims.size === 3, `claims: ${[...claims.keys()].join(", ")}`);
  },
};
