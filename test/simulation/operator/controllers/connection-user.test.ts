import { afterEach, beforeEach, expect, test } from "vitest";
import { findCondition } from "#/operator/types/condition.ts";
import { userRole } from "#/operator/types/user/user-names.ts";
import { etcdBackup, etcdRestore, etcdUser } from "#/test/support/operator/operator-objects.ts";
import { copyUsers } from "./disasters/user-moves.ts";
import { createHealthyCluster } from "./scenarios.ts";
import { Simulation } from "./simulation.ts";

const NAME = "client of x";
const prefixes = (...names) => ({ permissions: names.map((prefix) => ({ access: "ReadWrite", prefix })) });

let simulation;
beforeEach(async () => {
  simulation = await Simulation.start();
  await createHealthyCluster(simulation, { replicas: 1, storage: { size: "1Gi" }, auth: { enabled: true } });
});
afterEach(() => simulation.stop());

const users = () => [...simulation.members.rafts.values()].at(-1).users;
const ready = (name = "shop") => findCondition(simulation.objects.get("users", name).status?.conditions, "Ready");

/** Returns the EtcdUser's reason, and what its user in etcd has. */
function state() {
  if (!users().userNames.includes(NAME)) return `${ready().reason}: no user`;
  const keys = users()
    .permissionsOf(userRole("shop"))
    .map(({ key }) => Buffer.from(key).toString());
  const { roles } = users().user(NAME);
  return `${ready().reason}: ${[...keys, ...roles.filter((role) => role !== userRole("shop"))].join(" ")}`;
}

async function createUser(spec) {
  simulation.objects.create("users", etcdUser({ name: NAME, ...spec }));
  await simulation.settle();
}

async function editUser(spec) {
  simulation.objects.patch("users", "shop", { spec });
  await simulation.settle();
}

/** Leaves the user as a release without `spec.connectionUser` has stored it. */
async function storeUser(spec) {
  await simulation.settle({ connectionUser: spec });
  await createUser(spec);
  simulation.objects.patch("clusters", "x", { spec: { connectionUser: null } });
  simulation.objects.setStatus("users", "shop", { granted: null });
  await simulation.upgrade(simulation.platform.image);
  await simulation.settle();
}

async function backUp() {
  simulation.objects.create("backups", etcdBackup());
  await simulation.settle();
  const saved = copyUsers(users());
  simulation.members.restoredUsers = () => saved;
}

async function restore(spec = { clusterName: "x", inPlace: true }) {
  simulation.objects.create("restores", etcdRestore(spec));
  await simulation.runUntil(
    "it is restored",
    () => simulation.objects.get("restores", "r").status?.phase === "Completed",
  );
}

test.each([
  ["the role root", { roles: ["root"] }],
  ["a password", { login: "Password", ...prefixes("/a") }],
  ["the name of a partner's certificate", { name: "client of west", ...prefixes("/a") }],
])("the user of a shared certificate with %s waits for the cluster's owner", async (_, { name, login, ...rights }) => {
  await createUser({ name: name ?? NAME, login, ...rights });
  expect([users().userNames, simulation.objects.find("secrets", "shop")]).toEqual([["root"], undefined]);
  expect([ready().reason, ready().message]).toEqual(["NotAllowed", expect.stringContaining("spec.connectionUser")]);
  await simulation.settle({ connectionUser: rights });
  expect(ready().reason).toBe("UserReady");
});

test("the owner's limit holds against a wider spec, and a lower limit takes rights away", async () => {
  await simulation.settle({ connectionUser: prefixes("/a", "/b") });
  await createUser({ drift: "Report", ...prefixes("/a/1", "/b") });
  expect(state()).toBe("UserReady: /a/1 /b");
  await simulation.settle({ connectionUser: prefixes("/a") });
  expect(state()).toBe("NotAllowed: /a/1");
  await editUser({ roles: ["root"] });
  expect(state()).toBe("NotAllowed: /a/1");
  await simulation.settle({ connectionUser: { permissions: null, roles: ["root"] } });
  expect(state()).toBe("UserReady: /a/1 /b root");
});

test("a stored user keeps its rights, and can lose but not gain any", async () => {
  await storeUser(prefixes("/a", "/b"));
  expect(state()).toBe("UserReady: /a /b");
  await editUser({ roles: ["root"], ...prefixes("/a", "/c") });
  expect(state()).toBe("NotAllowed: /a");
  await editUser({ roles: null, ...prefixes("/a", "/b") });
  expect(state()).toBe("NotAllowed: /a");
  await editUser(prefixes("/a"));
  expect(state()).toBe("UserReady: /a");
});

test("a restore in place gives the user what it had before, and not what its spec asks for", async () => {
  await backUp();
  await storeUser(prefixes("/a"));
  await editUser({ roles: ["root"] });
  await restore();
  expect(state()).toBe("NotAllowed: /a");
});

test("a waiting EtcdUser does not bring a deleted user back with a restore in place", async () => {
  await storeUser({ roles: ["root"] });
  await backUp();
  simulation.objects.delete("users", "shop");
  await simulation.settle();
  await createUser({ roles: ["root"] });
  await restore();
  expect(state()).toBe("NotAllowed: no user");
});

test.each([
  [["/a", "/b"], "UserReady: /a /b"],
  [["/a", "/c"], "NotAllowed: /a"],
])("in a new cluster, the user keeps the rights of the backup that the spec %j still has", async (names, expected) => {
  await storeUser(prefixes("/a", "/b"));
  await backUp();
  simulation.objects.patch("clusters", "x", { spec: { deletionPolicy: "Delete" } });
  for (const [kind, name] of Object.entries({ users: "shop", clusters: "x" })) {
    simulation.objects.delete(kind, name);
    await simulation.runUntil("it is gone", () => !simulation.objects.find(kind, name));
  }
  simulation.objects.create("users", etcdUser({ name: NAME, ...prefixes(...names) }));
  await restore({ clusterName: "x", template: { replicas: 1 } });
  expect(state()).toBe(expected);
});
