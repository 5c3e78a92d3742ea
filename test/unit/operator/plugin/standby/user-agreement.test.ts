import { expect, test } from "vitest";
import { etcdUser } from "#/test/support/operator/operator-objects.ts";
import { condition, run, useTwoContexts } from "./two-contexts.ts";

const { west } = useTwoContexts();

function loseThePrimary(spec = {}, status = {}) {
  const members = [{ name: "west-0", phase: "Running", healthy: false, survivor: { rank: 1, message: "has 9" } }];
  const conditions = [condition("RecoveryPossible", "True", "SurvivorFound")];
  west.create(
    "Standby",
    { clusterID: "c1", quorumLostAt: "2026-01-01T00:00:00Z", members, conditions, ...status },
    spec,
  );
}

function addUser(name, reason, { cluster = "west", observedGeneration = 1 } = {}) {
  west.objects.create("users", etcdUser({ clusterRef: { name: cluster } }, name));
  const ready = { ...condition("Ready", reason === "UserReady" ? "True" : "False", reason), observedGeneration };
  west.objects.setStatus("users", name, { conditions: [ready] });
}

const question = async () => (await run("failover west")).stderr;

test("a failover does not take the standby's own agreement for the primary's", async () => {
  loseThePrimary();
  addUser("elsewhere", "DiffersFromPrimary", { cluster: "other" });
  expect(await question()).toContain("The standby has no EtcdUsers.");
  addUser("shop", "UserReady");
  const text = await question();
  expect(text).not.toContain("agreed");
  expect(text).toMatch(/still work, because --partner-context is not set[^]*Continue\?/);
});

test("a failover names the EtcdUsers that differ, and those that were not compared", async () => {
  loseThePrimary();
  addUser("changed", "UserReady", { observedGeneration: 0 });
  addUser("gone", "DiffersFromPrimary");
  addUser("new", "ClusterUnavailable");
  addUser("shop", "UserReady");
  expect(await question()).toMatch(/differ from the standby's data: gone\.\n.*unknown.*: changed, new\./);
});

test("a failover continues if the EtcdUsers may not be listed", async () => {
  loseThePrimary();
  west.kube.fail(({ resource }) => (resource.endsWith("etcdusers") ? { kind: "status", code: 403 } : undefined));
  expect(await question()).toMatch(/because you may not list them[^]*Continue\?/);
});

test.each([
  [false, { enabled: true }, "spec.auth.enabled is false, but authentication is on"],
  [true, { enabled: false }, "spec.auth.enabled is true, but authentication is off"],
  [true, undefined, "spec.auth.enabled is true, and it is unknown"],
])("a failover reports spec.auth.enabled %s beside the state %j", async (enabled, auth, text) => {
  loseThePrimary({ auth: { enabled } }, { auth });
  expect(await question()).toContain(text);
});
