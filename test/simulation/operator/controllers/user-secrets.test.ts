import { afterEach, beforeEach, expect, test } from "vitest";
import { secretCertificate } from "#/operator/certificates/secret-data.ts";
import { findCondition } from "#/operator/types/condition.ts";
import { etcdCluster, etcdUser } from "#/test/support/operator/operator-objects.ts";
import { createHealthyCluster } from "./scenarios.ts";
import { Simulation } from "./simulation.ts";

const SPEC = { replicas: 1, storage: { size: "1Gi" } };
const permissions = [{ access: "ReadWrite", prefix: "/shop/" }];

let simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
});
afterEach(() => simulation.stop());

const ready = () => findCondition(simulation.objects.get("users", "shop").status?.conditions, "Ready");
const state = () => `${ready().reason}, ${simulation.objects.find("secrets", "shop") ? "a" : "no"} Secret`;
const users = () => [...simulation.members.rafts.values()].at(-1).users;
const unenforcedUsers = async () =>
  /^kvorum_cluster_unenforced_users\{.*\} (\d+)$/m.exec((await simulation.metrics.text()).text)?.[1];

async function createWithUser(clusterSpec, userSpec = {}) {
  await createHealthyCluster(simulation, { ...SPEC, ...clusterSpec });
  simulation.objects.create("users", etcdUser({ permissions, ...userSpec }));
  await simulation.settle();
}

test.each([
  ["a certificate", {}],
  ["a password", { login: "Password" }],
  ["the role root", { roles: ["root"] }],
  ["the name of the connection Secret's user", { name: "client of x" }],
])("a user with %s gets its Secret once authentication is on, and does not delay that", async (_, spec) => {
  await createWithUser({ connectionUser: { permissions } }, spec);
  expect([state(), ready().status, await unenforcedUsers()]).toEqual(["AuthDisabled, no Secret", "False", "0"]);
  expect(ready().message).toContain("set spec.auth.enabled");
  await simulation.settle({ auth: { enabled: true } });
  expect([state(), users().isEnabled]).toEqual(["UserReady, a Secret", true]);
});

test("a Secret that exists is renewed, and reported until the owner decides", async () => {
  await createWithUser({ auth: { enabled: false } });
  expect([state(), await unenforcedUsers()]).toEqual(["UserReady, a Secret", "0"]);
  await simulation.settle({ auth: null });
  expect([state(), await unenforcedUsers()]).toEqual(["AuthDisabled, a Secret", "1"]);
  await simulation.settle({ replicas: 0 });
  await simulation.advanceDays(400);
  expect(secretCertificate(simulation.readSecret("shop")).validToDate.getTime()).toBeGreaterThan(Date.now());
  expect([state(), await unenforcedUsers()]).toEqual(["AuthDisabled, a Secret", "1"]);
  await simulation.settle({ replicas: 1, auth: { enabled: true } });
  expect([state(), await unenforcedUsers()]).toEqual(["UserReady, a Secret", "0"]);
});

test.each([
  ["turns it on again", { enabled: true }, "UserReady, a Secret"],
  ["reports that", null, "AuthDisabled, no Secret"],
])("if authentication is turned off in etcd, the operator trusts no status, and %s", async (_, auth, outcome) => {
  await createWithUser({ auth: { enabled: true } });
  await simulation.settle({ auth });
  expect(state()).toBe("UserReady, a Secret");
  users().disable();
  simulation.objects.delete("secrets", "shop");
  await simulation.runRound();
  expect([simulation.cluster().status.auth, simulation.objects.find("secrets", "shop")]).toEqual([
    { enabled: true },
    undefined,
  ]);
  await simulation.runUntil(outcome, () => state() === outcome);
});

test("a user that has drifted to more access gets no new Secret", async () => {
  await createWithUser({ auth: { enabled: true } }, { drift: "Report" });
  users().grantRole("shop", "root");
  simulation.objects.delete("secrets", "shop");
  await simulation.settle();
  expect(state()).toBe("Drifted, no Secret");
});

test("a Secret from an earlier cluster of the same name is not renewed for one without authentication", async () => {
  await createWithUser({ auth: { enabled: true }, deletionPolicy: "Delete" });
  const former = simulation.readSecret("shop");
  simulation.objects.delete("clusters", "x");
  await simulation.runUntil("the cluster is gone", () => !simulation.objects.find("clusters", "x"));
  simulation.objects.create("clusters", etcdCluster(SPEC));
  await simulation.settle();
  expect([ready().reason, simulation.readSecret("shop"), await unenforcedUsers()]).toEqual([
    "AuthDisabled",
    former,
    "0",
  ]);
});
