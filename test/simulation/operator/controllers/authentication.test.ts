import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { secretCertificate } from "../../../../operator/certificates/secret-data.ts";
import { findCondition } from "../../../../operator/types/condition.ts";
import { etcdUser, PLAIN } from "../../../support/operator-objects.ts";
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

test("a healthy cluster on which somebody turns authentication on serves and says what is wanted, and goes on without it", async () => {
  const scaleUp = SCENARIOS.find(({ name }) => name === "three become five");
  await scaleUp?.prepare(simulation);
  const [raft] = simulation.members.rafts.values();
  if (!raft) throw new Error("there is no cluster");
  enableAuthManually();
  await simulation.runUntil("it is told", () => conditionState("Degraded") === "True LoginRequired");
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
  "data with authentication on in %i members without TLS: with it the operator can log in",
  async (replicas) => {
    await createHealthyCluster(simulation, { replicas, storage: { size: "1Gi" }, ...PLAIN });
    enableAuthManually();
    await simulation.runUntil("it is told", () => conditionState("Degraded") === "True LoginRequired");
    await simulation.settle({ tls: { mode: "Optional" }, auth: { enabled: false } });
    expect([isAuthEnabled(), conditionState("Ready")]).toEqual([false, "True ClusterAvailable"]);
  },
);

test("a cluster goes over to TLS with authentication on", async () => {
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

  test("turns authentication on, and the operator goes on, and off again before TLS goes", async () => {
    await createHealthyCluster(simulation, { ...SPEC, auth: { enabled: true } });
    expect([isAuthEnabled(), simulation.cluster().status?.auth]).toEqual([true, { enabled: true }]);
    await simulation.settle({ replicas: 2 });
    expect(simulation.cluster().status?.voters).toBe(2);
    await simulation.settle({ auth: { enabled: false }, tls: { mode: "Disabled" } });
    expect([isAuthEnabled(), conditionState("Ready")]).toEqual([false, "True ClusterAvailable"]);
    expect(simulation.cluster().status?.tls?.mode).toBe("Disabled");
  });

  test("that says nothing leaves it as it is, and TLS stays as long as it is on", async () => {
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

describe("the Secret of a user whose cluster sleeps", () => {
  beforeEach(async () => {
    await createHealthyCluster(simulation, { replicas: 1, storage: { size: "1Gi" }, auth: { enabled: true } });
    simulation.objects.create("users", etcdUser({ permissions: [{ access: "Read", everything: true }] }));
    await simulation.settle();
    await simulation.settle({ replicas: 0 });
  });

  test("is renewed", async () => {
    await simulation.advanceDays(400);
    expect(secretCertificate(simulation.readSecret("shop"))?.validToDate.getTime()).toBeGreaterThan(
      simulation.clock.nowMs,
    );
  });

  test("is made anew", async () => {
    simulation.objects.delete("secrets", "shop");
    await simulation.advanceDays(1);
    expect(simulation.objects.find("secrets", "shop")).toBeDefined();
  });
});
