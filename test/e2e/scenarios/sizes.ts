import { waitUntil } from "../../support/time/wait-until.ts";
import { findCondition } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";

/** Checks three special sizes: 8 is rejected, 2 is accepted with a warning, and 0 hibernates the cluster. */
export const scenario: Scenario = {
  title: "sizes 8, 2 and 0",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 });
    await cluster.waitUntilSettled(3);
    const refusal = await test.refusal("scale", "etcdcluster/x", "--replicas=8");
    test.check(
      refusal?.includes("replicas must be 0 to 7") ?? false,
      `8 is refused: ${refusal?.trim() ?? "it was accepted"}`,
    );
    await cluster.scale(2);
    const time = await cluster.waitUntilSettled(2);
    const [warning] = await waitUntil("EvenSize is reported", async () => {
      const events = await cluster.events("EvenSize");
      return events.length > 0 ? events : undefined;
    });
    test.check(warning?.type === "Warning", `2 is accepted (${time}) with a warning: ${warning?.note ?? ""}`);
    await test.checkInvariants(cluster);
    const claims = await cluster.claims();
    await cluster.scale(0);
    const { status } = await cluster.waitFor(
      "it is hibernated",
      (object) => findCondition(object.status?.conditions, "Hibernated")?.status === "True",
    );
    test.check(
      status?.replicas === 0 && (await cluster.pods()).length === 0,
      "0 is accepted: no pods, condition Hibernated",
    );
    const claimsAfter = await cluster.claims();
    test.check(
      [...claims].every(([name, uid]) => claimsAfter.get(name) === uid),
      `the claims are kept: ${[...claimsAfter.keys()].join(", ")}`,
    );
  },
};
