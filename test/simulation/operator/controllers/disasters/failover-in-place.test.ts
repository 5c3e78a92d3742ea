import { afterEach, beforeEach, expect, test } from "vitest";
import { findCondition } from "#/operator/types/condition.ts";
import { etcdBackupSchedule } from "#/test/support/operator/operator-objects.ts";
import { isClusterHealthy } from "../scenarios.ts";
import { Simulation } from "../simulation.ts";
import { addStandby, createFirstSite } from "../two-sites.ts";

let simulation;
beforeEach(async () => {
  simulation = await Simulation.start();
  await createFirstSite(simulation, { replicas: 1 });
});
afterEach(() => simulation.stop());

const condition = (type) => findCondition(simulation.cluster("y").status.conditions, type);
const patch = (spec) => simulation.objects.patch("clusters", "y", { spec });
const claimUid = (pod) => simulation.objects.find("claims", `data-${pod}`)?.metadata.uid;
const diskOf = (pod) => simulation.members.disks.get(claimUid(pod));
const waitForMessage = (type, text) =>
  simulation.runUntil(`${type} says "${text}"`, () => condition(type)?.message.includes(text));
const waitUntilPrimary = () =>
  simulation.runUntil("y is a healthy primary", () => {
    return isClusterHealthy(simulation, "y") && simulation.cluster("y").status.partner?.role === "Primary";
  });

async function loseLink(spec = { replicas: 3 }) {
  await addStandby(simulation, spec);
  diskOf("y-0").raft.isCut = true;
  await waitForMessage("RecoveryPossible", "set spec.recovery");
}

function request(member, more = {}) {
  patch({ recovery: { member, quorumLostAt: simulation.cluster("y").status.quorumLostAt, attempt: 1, ...more } });
}

test("ordinal 2 is promoted on its volume, and one old copy stays beside the second member until it is verified", async () => {
  await loseLink();
  diskOf("y-2").unappliedEntries = 2;
  diskOf("y-1").unappliedEntries = 1;
  await waitForMessage("RecoveryPossible", "member: y-2");
  expect(condition("RecoveryPossible").message).not.toContain("storeRef");
  request("y-0");
  await waitForMessage("Ready", "have newer data than y-0");
  const [first, kept, promoted] = ["y-0", "y-1", "y-2"].map(claimUid);
  simulation.members.faults.isSlow = true;
  request("y-2");
  await simulation.runUntil("it has two members", () => {
    const { voters, seeding, partner } = simulation.cluster("y").status;
    return voters === 2 && !seeding && partner.role === "Primary";
  });
  expect([claimUid("y-1"), claimUid("y-2"), condition("Ready").reason]).toEqual([kept, promoted, "VerifyingData"]);
  expect(claimUid("y-0")).not.toBe(first);
  expect(simulation.cluster("y").status.highestRevision).toBeGreaterThanOrEqual(1e9);
  simulation.members.faults.isSlow = false;
  await waitUntilPrimary();
  expect(claimUid("y-1")).not.toBe(kept);
  expect(simulation.cluster("y").status.oldCopyUID).toBeUndefined();
  expect(simulation.objects.list("backups")).toEqual([]);
});

test("the old copy stays if the promoted member finds damage, even while its pod is silent", async () => {
  await loseLink({ replicas: 2 });
  const kept = claimUid("y-1");
  simulation.members.faults.latentDamage.add("y-0");
  request("y-0");
  await waitForMessage("Ready", "but it has found damage");
  simulation.members.hiddenFromOperator.add("y-1");
  await simulation.runRound();
  simulation.passTime(700_000);
  await simulation.settle();
  expect(simulation.objects.get("claims", "data-y-1").metadata).not.toHaveProperty("deletionTimestamp");
  expect(claimUid("y-1")).toBe(kept);
});

test("a promotion that fails names its cause, and its withdrawal brings the standby back", async () => {
  await loseLink({ replicas: 2 });
  const { raft } = diskOf("y-0");
  simulation.members.promotionError = "no space left";
  request("y-1");
  await waitForMessage("Ready", "y-1 cannot be promoted (no space left)");
  patch({ recovery: null });
  raft.isCut = false;
  await simulation.runUntil("it is a standby again", () => isClusterHealthy(simulation, "y"));
  expect([raft.membersCreated, condition("StandbyInSync").status]).toEqual([3, "True"]);
});

test("a failover whose member loses its disk before it starts can be withdrawn, and repeated with another", async () => {
  await loseLink({ replicas: 2 });
  simulation.hasDisasters = true;
  simulation.members.onPermit = () => {
    simulation.members.onPermit = undefined;
    simulation.objects.delete("claims", "data-y-0");
    simulation.objects.delete("pods", "y-0");
    throw new Error("connection reset");
  };
  request("y-0");
  await waitForMessage("Ready", "y-0 cannot be promoted");
  patch({ recovery: null });
  await waitForMessage("RecoveryPossible", "member: y-1");
  request("y-1");
  await waitUntilPrimary();
});

test("a damaged member is not promoted, and the schedule's store gets a backup of the new cluster", async () => {
  simulation.objects.create("schedules", etcdBackupSchedule({ clusterRef: { name: "y" }, schedule: "0 0 1 1 *" }));
  await loseLink({ replicas: 2 });
  diskOf("y-0").isDamaged = true;
  request("y-0");
  await waitForMessage("Ready", "name an intact member");
  request("y-1");
  await waitUntilPrimary();
  const { clusterID } = simulation.cluster("y").status;
  expect(simulation.objects.list("backups")).toMatchObject([{ status: { phase: "Verified", clusterID } }]);
});

test("a standby says beforehand that it would reject writes above its quota or its memory limit", async () => {
  await addStandby(simulation, { replicas: 1 });
  expect(condition("FailoverPossible").status).toBe("True");
  simulation.members.space.isMemoryFull = true;
  await waitForMessage("FailoverPossible", "raise spec.resources.limits.memory");
  simulation.members.space.store(1.59 * 2 ** 29);
  await waitForMessage("FailoverPossible", "raise spec.server.quotaBackendBytes");
  expect(condition("FailoverPossible").status).toBe("False");
});
