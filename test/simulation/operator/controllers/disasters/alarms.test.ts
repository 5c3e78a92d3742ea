import { afterEach, beforeEach, expect, test } from "vitest";
import { findCondition } from "#/operator/types/condition.ts";
import { AlarmType } from "#/server/lib/proto/gen/rpc_pb.js";
import { Simulation } from "../simulation.ts";
import { addStandby, createFirstSite, waitForRoles } from "../two-sites.ts";

let simulation;
beforeEach(async () => {
  simulation = await Simulation.start();
  await createFirstSite(simulation, { replicas: 1 });
  await addStandby(simulation, { replicas: 1 });
});
afterEach(() => simulation.stop());

const condition = (type) => findCondition(simulation.cluster("y").status.conditions, type);

/** The simulated alarms outlast every change of the cluster, as in a snapshot. */
async function loseLinkWithAlarmOf(site) {
  const memberID = BigInt(`0x${simulation.cluster(site).status.members[0].id}`);
  simulation.members.space.alarms.push({ memberID, alarm: AlarmType.CORRUPT });
  simulation.members.allRafts[0].isCut = true;
  await simulation.runUntil("y can fail over", () => condition("RecoveryPossible").status === "True");
  expect(simulation.members.space.alarms).toHaveLength(1);
}

function requestFailover(more = {}) {
  const { quorumLostAt } = simulation.cluster("y").status;
  simulation.objects.patch("clusters", "y", {
    spec: { recovery: { member: "y-0", quorumLostAt, attempt: 1, ...more } },
  });
}

test.each([{}, { storeRef: { name: "s" } }])("a failover with %j ends the former primary's alarm", async (request) => {
  await loseLinkWithAlarmOf("x");
  expect(condition("FailoverPossible").status).toBe("True");
  const { faults, space } = simulation.members;
  // A member fails its health check as long as the alarm stands.
  simulation.disturb = () =>
    space.alarms.length > 0 ? faults.impaired.set("y-0", { hasProbeFailed: true }) : faults.impaired.clear();
  requestFailover(request);
  await waitForRoles(simulation, "Primary,Primary");
  expect(simulation.members.space.alarms).toEqual([]);
  expect(simulation.objects.list("events").filter(({ reason }) => reason === "AlarmDisarmed")).toMatchObject([
    { regarding: { name: "y" }, note: expect.stringContaining("CORRUPT") },
  ]);
});

test("a member that the alarm names is not promoted, and the standby says so beforehand", async () => {
  await loseLinkWithAlarmOf("y");
  expect(condition("FailoverPossible")).toMatchObject({ status: "False", message: expect.stringContaining("CORRUPT") });
  expect(condition("RecoveryPossible").message).toContain("CORRUPT");
  requestFailover();
  await simulation.runUntil("it is refused", () => condition("Ready").reason === "RecoveryBlocked");
  expect(condition("Ready").message).toContain("y-0 has the CORRUPT alarm");
});
