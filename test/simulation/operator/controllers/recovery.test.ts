import { afterEach, beforeEach, expect, test } from "vitest";
import { covers } from "#/operator/kube/covers.ts";
import { KubeError } from "#/operator/kube/kube-error.ts";
import { findCondition } from "#/operator/types/condition.ts";
import type { StoredObject } from "#/test/support/fake-kube/json-object.ts";
import { Simulation } from "./simulation.ts";
import { requestRecovery, createHealthyCluster, isClusterHealthy, loseQuorum } from "./scenarios.ts";

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
  await createHealthyCluster(simulation);
  await loseQuorum(simulation);
});
afterEach(() => simulation.stop());

const clusterStatus = () => simulation.cluster().status ?? {};
const condition = (type: string) => findCondition(clusterStatus().conditions, type);

async function recover(): Promise<void> {
  requestRecovery(simulation);
  await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
}

test("a recovery request that is left in the spec is ignored during the next outage, and a new request is accepted", async () => {
  await recover();
  const { clusterID, quorumLostAt } = clusterStatus();
  expect(quorumLostAt).toBeUndefined();
  await loseQuorum(simulation);
  expect(condition("RecoveryPossible")?.message).toContain("spec.recovery refers to a different outage");
  expect([clusterStatus().clusterID, simulation.environment.jobs.snapshotsUploaded]).toEqual([clusterID, 1]);
  await recover();
  expect(clusterStatus().clusterID).not.toBe(clusterID);
  expect(simulation.environment.jobs.stores.snapshots.size).toBe(2);
});

test("withdrawing a failed recovery restarts the surviving member, and the recovery can be requested again", async () => {
  const { clusterID } = clusterStatus();
  simulation.environment.jobs.isFetchDamaged = true;
  requestRecovery(simulation);
  await simulation.runUntil("it has failed", () => condition("Degraded")?.reason === "RestoreFailed");
  const { life } = clusterStatus();
  simulation.objects.patch("clusters", "x", { spec: { recovery: null } });
  await simulation.runUntil("the survivor is back", () => condition("RecoveryPossible")?.status === "True");
  expect(clusterStatus().clusterID).toBe(clusterID);
  simulation.environment.jobs.isFetchDamaged = false;
  await recover();
  expect(clusterStatus().life).not.toBe(life);
});

test("records the highest revision from members and from a restore, and keeps it during hibernation", async () => {
  const members = clusterStatus().members?.map((row) => Object.assign({}, row, { revision: 500 }));
  simulation.objects.setStatus("clusters", "x", { ...clusterStatus(), members });
  await simulation.runUntil("it is recorded", () => clusterStatus().highestRevision === 500);
  await recover();
  simulation.objects.patch("clusters", "x", { spec: { replicas: 0 } });
  await simulation.runUntil("the cluster is hibernated", () => condition("Hibernated")?.status === "True");
  expect(clusterStatus().highestRevision).toBe(1_000_000_500);
});

function selectedPods(pods: readonly StoredObject[]): readonly string[] {
  const { selector } = simulation.objects.get("services", "x-client")["spec"] as { readonly selector: object };
  return pods.filter(({ metadata }) => covers(metadata.labels, selector)).map(({ metadata }) => metadata.name);
}

test("after a recovery, the client Service selects the new pods and none of the former ones", async () => {
  const former = simulation.objects.list("pods");
  expect(selectedPods(former)).toHaveLength(3);
  await recover();
  expect(selectedPods(former)).toEqual([]);
  expect(selectedPods(simulation.objects.list("pods"))).toHaveLength(3);
});

test.each(["EtcdBackup", "Job"])(
  "reports a webhook that blocks the creation of the %s, and does not begin the restore",
  async (blockedKind) => {
    const timeout = new KubeError({ kind: "Timeout" }, "failed calling webhook", { status: 504 });
    simulation.kube.refuse = ({ verb, kind }) => (verb === "create" && kind === blockedKind ? timeout : undefined);
    requestRecovery(simulation);
    await simulation.runUntil(
      "the status reports the problem",
      () => condition("Ready")?.message.includes(timeout.message) === true,
    );
    expect(clusterStatus().seeding).toBeUndefined();
    simulation.kube.refuse = () => undefined;
    await recover();
  },
);

test("reports a foreign Job with a conflicting name, and does not replace it", async () => {
  const { uid } = simulation.objects.create("jobs", { metadata: { name: "x-restore", namespace: "ns" } }).metadata;
  simulation.objects.setStatus("jobs", "x-restore", { conditions: [{ type: "Complete", status: "True" }] });
  requestRecovery(simulation);
  await simulation.runUntil(
    "the status reports the problem",
    () => condition("Progressing")?.reason === "ForeignObject",
  );
  expect(simulation.objects.get("jobs", "x-restore").metadata.uid).toBe(uid);
});
