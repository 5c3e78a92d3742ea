import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { secretCertificate } from "#/operator/certificates/secret-data.ts";
import { findCondition } from "#/operator/types/condition.ts";
import { etcdUser, PLAIN } from "#/test/support/operator/operator-objects.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster, SCENARIOS } from "./scenarios.ts";

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
});
afterEach(() => simulation.stop());

function conditionState(type: string): string {
  const { status, reason } = findCondition(simulation.cluster().status?.conditions, type) ?? {};
  return `${String(status)} ${String(reason)}`;
}

/** Enables authentication without the operator, as etcdctl or a snapshot from another cluster would. */
function enableAuthManually(): void {
  const [raft] = simulation.members.rafts.values();
  raft?.users.addUser({ name: "root", options: { noPassword: true } } as never);
  raft?.users.grantRole("root", "root");
  raft?.users.enable();
}

const isAuthEnabled = (): boolean => [...simulation.members.rafts.values()].some((raft) => raft.isAuthEnabled);

test("stays available and reports LoginRequired when authentication is enabled manually, and resumes once it is disabled", async () => {
  const scaleUp = SCENARIOS.find(({ name }) => name === "a cluster scales from three to five members");
  await scaleUp?.prepare(simulation);
  const [raft] = simulation.members.rafts.values();
  if (!raft) throw new Error("there is no cluster");
  enableAuthManually();
  await simulation.runUntil(
    "the status reports LoginRequired",
    () => conditionState("Degraded") === "True LoginRequired",
  );
  expect([conditionState("Available"), conditionState("QuorumHealthy"), conditionState("Progressing")]).toEqual([
    "True ClusterAvailable",
    "True QuorumHealthy",
    "False LoginRequired",
  ]);
  expect(simulation.cluster().status?.members?.map(({ phase, healthy }) => [phase, healthy])).toEqual(
    Array.from({ length: 3 }, () => ["Running", true]),
  );
  raft.users.disable();
  await scaleUp?.run(simulation);
  expect(raft.voters.length).toBe(5);
});

test.each([1, 3])(
  "the operator can log in to a %i-member cluster that has authentication but no TLS, once TLS is enabled",
  async (replicas) => {
    await createHealthyCluster(simulation, { replicas, storage: { size: "1Gi" }, ...PLAIN });
    enableAuthManually();
    await simulation.runUntil(
      "the status reports LoginRequired",
      () => conditionState("Degraded") === "True LoginRequired",
    );
    await simulation.settle({ tls: { mode: "Optional" }, auth: { enabled: false } });
    expect([isAuthEnabled(), conditionState("Ready")]).toEqual([false, "True ClusterAvailable"]);
  },
);

test("migrates a cluster to TLS while authentication is enabled", async () => {
  await createHealthyCluster(simulation, { replicas: 3, storage: { size: "1Gi" }, ...PLAIN });
  enableAuthManually();
  await simulation.settle({ tls: { mode: "Required" } });
  expect([isAuthEnabled(), conditionState("Ready"), simulation.cluster().status?.tls?.mode]).toEqual([
    true,
    "True ClusterAvailable",
    "Required",
  ]);
});

describe("spec.auth", () => {
  const SPEC = { replicas: 1, storage: { size: "1Gi" }, tls: { mode: "Required" } } as const;

  test("enabling authentication still allows scaling, and authentication is disabled before TLS is", async () => {
    await createHealthyCluster(simulation, { ...SPEC, auth: { enabled: true } });
    expect([isAuthEnabled(), simulation.cluster().status?.auth]).toEqual([true, { enabled: true }]);
    await simulation.settle({ replicas: 2 });
    expect(simulation.cluster().status?.voters).toBe(2);
    await simulation.settle({ auth: { enabled: false }, tls: { mode: "Disabled" } });
    expect([isAuthEnabled(), conditionState("Ready")]).toEqual([false, "True ClusterAvailable"]);
    expect(simulation.cluster().status?.tls?.mode).toBe("Disabled");
  });

  test("unsetting spec.auth leaves authentication unchanged, and TLS stays on while authentication is enabled", async () => {
    await createHealthyCluster(simulation, { ...SPEC, auth: { enabled: true } });
    await simulation.settle({ auth: null });
    expect([isAuthEnabled(), simulation.cluster().status?.auth]).toEqual([true, undefined]);
    await simulation.settle({ tls: { mode: "Disabled" } });
    expect([isAuthEnabled(), conditionState("Progressing"), conditionState("Available")]).toEqual([
      true,
      "False TlsNeeded",
      "True ClusterAvailable",
    ]);
    expect(simulation.cluster().status?.tls?.mode).toBe("Optional");
    await simulation.settle({ auth: { enabled: false } });
    expect([isAuthEnabled(), simulation.cluster().status?.tls?.mode]).toEqual([false, "Disabled"]);
  });
});

describe("the Secret of a user whose cluster is hibernated", () => {
  beforeEach(async () => {
    await createHealthyCluster(simulation, { replicas: 1, storage: { size: "1Gi" }, auth: { enabled: true } });
    simulation.objects.create("users", etcdUser({ permissions: [{ access: "Read", everything: true }] }));
    await simulation.settle();
    await simulation.settle({ replicas: 0 });
  });

  test("the user's certificate is renewed during hibernation", async () => {
    await simulation.advanceDays(400);
    expect(secretCertificate(simulation.readSecret("shop"))?.validToDate.getTime()).toBeGreaterThan(
      simulation.clock.nowMs,
    );
  });

  test("the user's Secret is re-created if it is deleted during hibernation", async () => {
    simulation.objects.delete("secrets", "shop");
    await simulation.advanceDays(1);
    expect(simulation.objects.find("secrets", "shop")).toBeDefined();
  });
});
