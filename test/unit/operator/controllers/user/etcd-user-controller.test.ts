import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { secretText, type SecretData } from "#/operator/certificates/secret-data.ts";
import { peerRequest } from "#/operator/etcd/peer-request.ts";
import { EtcdUserController } from "#/operator/controllers/user/etcd-user-controller.ts";
import type { EndpointClients, MemberTls } from "#/operator/etcd/endpoint-clients.ts";
import { enableAuth } from "#/operator/etcd/authentication.ts";
import { certificateSecretName, clusterLabels, type CertificatePurpose } from "#/operator/types/names.ts";
import { userRole } from "#/operator/types/user/user-names.ts";
import { Client } from "#/server/client/client.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import type { JsonObject } from "#/test/support/fake-kube/json-object.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { etcdCluster, etcdUser } from "#/test/support/operator/operator-objects.ts";
import {
  clientWith,
  clusterSecrets,
  securedMember,
  type SecuredMember,
} from "#/test/support/members/secured-member.ts";
import { ControllerFixture } from "../backup/controller-fixture.ts";

const ROLE = userRole("shop");
/** The user name of clients that connect with the Secret x-connection. */
const USER = "client of x";

let fixture: ControllerFixture;
beforeEach(async () => {
  fixture = await ControllerFixture.start();
});
afterEach(() => fixture.stop());

let controller: EtcdUserController;
/**
 * Reconciles until the user settles. A reconcile that changes only etcd requeues the user within a second, so this
 * repeats until the requeue delay is longer.
 */
async function reconcileUntilSettled(name = "shop"): Promise<void> {
  const reconcileAndGetDelayMs = async () =>
    (await fixture.drive(controller, `ns/${name}`)).result?.requeueAfterMs ?? Infinity;
  while ((await reconcileAndGetDelayMs()) < 1000);
}
const readyCondition = (name = "shop") => fixture.condition("users", name, "Ready");

/** Creates EtcdCluster x, whose only member is a local process. Every address connects to that member. */
async function createCluster({ endpoint, secrets }: SecuredMember, auth = { enabled: false }): Promise<void> {
  const spec = { replicas: 1, tls: { mode: "Required" }, auth, connectionUser: { roles: ["root"] } } as const;
  const status = { clusterID: "c1", tls: { mode: "Required" }, auth };
  const { metadata } = await fixture.put("clusters", { ...etcdCluster(spec), status } as never);
  const ownerReferences = [{ apiVersion: "v1", kind: "EtcdCluster", name: "x", uid: metadata.uid }];
  for (const [purpose, data] of Object.entries(secrets)) {
    const name = certificateSecretName("x", purpose as CertificatePurpose);
    const meta = { name, labels: clusterLabels("x"), ownerReferences };
    await fixture.put("secrets", { apiVersion: "v1", kind: "Secret", metadata: meta, data } as never);
  }
  const pod = { metadata: { name: "x-0", labels: clusterLabels("x") }, status: { podIP: "10.0.0.1" } };
  await fixture.put("pods", { apiVersion: "v1", kind: "Pod", ...pod } as never);
  const withTls = (tls: MemberTls) => {
    const client = new Client({ endpoints: [endpoint], tls: { ca: tls.ca, cert: tls.cert, key: tls.key } as never });
    atEnd(() => client.close());
    return { clientFor: () => client };
  };
  Object.assign(fixture.dependencies, { members: { withTls } as unknown as EndpointClients });
  controller = new EtcdUserController(fixture.dependencies);
}

test("on a real member, the certificate in a user's Secret has the EtcdUser's permissions until the EtcdUser is deleted", async () => {
  // The member validates certificates against the real clock.
  fixture.harness.clock.nowMs = vi.getRealSystemTime();
  vi.setSystemTime(fixture.nowMs);
  const member = await securedMember();
  const root = clientWith(member.endpoint, member.secrets.Operator);
  await enableAuth(root);
  await createCluster(member, { enabled: true });
  await fixture.put("users", etcdUser({ name: USER, permissions: [{ access: "ReadWrite", prefix: "/shop/" }] }));
  await reconcileUntilSettled();
  expect(readyCondition()).toBe("True UserReady");
  expect(fixture.status("users", "shop")).toMatchObject({ user: USER, observedGeneration: 1 });
  expect(await fixture.reasons()).toEqual(["UserReady"]);

  const data = fixture.get("secrets", "shop")["data"] as Record<string, string>;
  expect(Buffer.from(data["endpoints"] ?? "", "base64").toString()).toBe("https://x-client.ns.svc:2379");
  const shop = clientWith(member.endpoint, data);
  const put = (key: string, client = shop): Promise<string> =>
    client.kv.put({ key: bytes(key) }).then(
      () => "done",
      (error: unknown) => (error as Error).message,
    );
  expect([await put("/shop/a"), await put("/other")]).toEqual(["done", "etcdserver: permission denied"]);
  expect(await put("/shop/a", clientWith(member.endpoint, member.secrets.Connection))).toBe("done");

  // The operator's next periodic check reverts a manual change in etcd, so that etcd matches the spec again.
  await root.auth.roleGrantPermission({ name: ROLE, perm: { permType: 2, key: bytes("/other") } });
  await reconcileUntilSettled();
  expect(await put("/other")).toBe("done");
  fixture.harness.clock.advance(300_000);
  await reconcileUntilSettled();
  expect(await put("/other")).toBe("etcdserver: permission denied");
  expect(await fixture.reasons()).toEqual(["UserReady", "UserRepaired"]);

  // The operator does not change an etcd user that it did not create, or that another EtcdUser owns.
  await root.auth.userAdd({ name: "alice", password: "secret" });
  await fixture.put("users", etcdUser({}, "alice"));
  await fixture.put("users", etcdUser({ name: USER }, "other"));
  await reconcileUntilSettled("alice");
  await reconcileUntilSettled("other");
  expect([readyCondition("alice"), readyCondition("other")]).toEqual(["False UserExists", "False NameTaken"]);
  for (const name of ["alice", "other"]) {
    await fixture.delete("users", name);
    await reconcileUntilSettled(name);
  }
  expect((await root.auth.userList({})).users).toEqual(["alice", USER, "root"]);

  await fixture.delete("users", "shop");
  await reconcileUntilSettled();
  expect(fixture.find("users", "shop")).toBeUndefined();
  expect((await root.auth.userList({})).users).toEqual(["alice", "root"]);
  expect((await root.auth.roleList({})).roles).toEqual([]);
  expect(await put("/shop/a")).not.toBe("done");
});

test("a password user logs in through the JSON gateway, and gets a new password when its Secret is deleted", async () => {
  fixture.harness.clock.nowMs = vi.getRealSystemTime();
  vi.setSystemTime(fixture.nowMs);
  const member = await securedMember();
  await createCluster(member);
  await fixture.put("users", etcdUser({ login: "Password", permissions: [{ access: "ReadWrite", everything: true }] }));
  await reconcileUntilSettled();
  expect(readyCondition()).toBe("True UserReady");
  const root = clientWith(member.endpoint, member.secrets.Operator);
  await enableAuth(root);
  const secret = () => fixture.get("secrets", "shop")["data"] as SecretData;
  const logIn = async (data: SecretData): Promise<number> => {
    const text = (key: string): string => secretText(data, key) ?? "";
    const tls = { ca: bytes(text("ca.crt")), cert: bytes(text("tls.crt")), key: bytes(text("tls.key")) };
    const body = JSON.stringify({ name: text("username"), password: text("password") });
    return (await peerRequest(`${member.endpoint}/v3/auth/authenticate`, { body, tls, timeoutMs: 10_000 })).status;
  };
  const first = secret();
  expect(await logIn(first)).toBe(200);
  await expect(clientWith(member.endpoint, first).kv.put({ key: bytes("a") })).rejects.toThrow("etcdserver:");

  // A check that finds nothing to repair must not invalidate the user's tokens.
  const { authRevision } = await root.auth.authStatus({});
  fixture.harness.clock.advance(300_000);
  await reconcileUntilSettled();
  expect(await root.auth.authStatus({})).toMatchObject({ authRevision });

  await fixture.delete("secrets", "shop");
  await reconcileUntilSettled();
  expect([await logIn(first), await logIn(secret())]).toEqual([400, 200]);
});

test.each(["root", "member of x"])("no certificate is issued for the reserved name %s", async (name) => {
  await createCluster({ endpoint: "https://127.0.0.1:1", secrets: {} as never });
  await fixture.put("users", etcdUser({ name }));
  await reconcileUntilSettled();
  expect([readyCondition(), fixture.names("secrets")]).toEqual(["False NameReserved", []]);
});

test("a user waits for its cluster, and can be deleted while the cluster does not exist", async () => {
  controller = new EtcdUserController(fixture.dependencies);
  await fixture.put("users", etcdUser());
  await reconcileUntilSettled();
  expect(readyCondition()).toBe("False ClusterNotFound");
  await fixture.delete("users", "shop");
  await reconcileUntilSettled();
  expect(fixture.find("users", "shop")).toBeUndefined();
});

/** Creates a cluster and an EtcdUser whose account already exists in etcd and matches the spec. */
async function createExistingUser(secrets: object): Promise<void> {
  await createCluster({ endpoint: "https://127.0.0.1:1", secrets: secrets as never });
  const auth = { userGet: () => ({ roles: [ROLE] }), roleGet: () => ({ perm: [] }) };
  Object.assign(fixture.dependencies, { members: { clientFor: () => ({ auth }) } as unknown as EndpointClients });
  await fixture.put("users", etcdUser());
}

test("an existing Secret that the EtcdUser does not own is left unchanged", async () => {
  const secret = { apiVersion: "v1", kind: "Secret", metadata: { name: "shop" }, data: { password: "c2VjcmV0" } };
  await fixture.put("secrets", secret);
  const { Authority, Members } = await clusterSecrets();
  await createExistingUser({ Authority, Members });
  await reconcileUntilSettled();
  expect(readyCondition()).toBe("False SecretExists");
  expect(fixture.get("secrets", "shop")["data"] as JsonObject).toEqual(secret.data);
});

test("no certificate is issued while the cluster has no CA", async () => {
  await createExistingUser({});
  await reconcileUntilSettled();
  expect([readyCondition(), fixture.names("secrets")]).toEqual(["False MakingUser", []]);
});

test("no certificate is issued until the members trust the CA", async () => {
  const [{ Authority }, { Members }] = [await clusterSecrets(), await clusterSecrets()];
  await createExistingUser({ Authority, Members });
  await reconcileUntilSettled();
  expect([readyCondition(), fixture.names("secrets")]).toEqual([
    "False MakingUser",
    ["x-kvorum-authority", "x-kvorum-members"],
  ]);
});
