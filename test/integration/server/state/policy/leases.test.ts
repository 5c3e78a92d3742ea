import { expect, test } from "vitest";
import { Client, Code, type ClientOptions } from "#/server/client/client.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { atEnd, forAll } from "#/test/support/harness/lifetime.ts";
import { metricByLabel } from "#/test/support/kubernetes/policy-volume.ts";
import { limitedMember } from "#/test/support/members/limited-member.ts";

const USERS = ["root", "ann", "bob", "eve", "lister"];
const IMPATIENT = { timeoutMs: 200 };
const LONG_NAME = "k".repeat(10_000);

/** A member on which ann may hold two leases. The debt of one large read outlasts any test at a byte per second. */
const shared = forAll(async () => {
  const { member } = await limitedMember([
    { user: "ann", leases: 2 },
    { user: "bob" },
    { user: "lister", readBytesPerSecond: 1 },
    { eachUnder: "/slow/", readBytesPerSecond: 1 },
  ]);
  const connect = (options: Partial<ClientOptions> = {}): Client =>
    new Client({ endpoints: [member.clientUrl], ...options });
  const admin = connect();
  for (const name of USERS) {
    await admin.auth.userAdd({ name, password: name });
    await admin.auth.roleAdd({ name });
    await admin.auth.userGrantRole({ user: name, role: name });
    const perm = { permType: 2, key: bytes("/"), rangeEnd: bytes("0") };
    if (name !== "eve") await admin.auth.roleGrantPermission({ name, perm });
  }
  await admin.auth.authEnable({});
  const clients = Object.fromEntries(USERS.map((name) => [name, connect({ user: { name, password: name } })]));
  atEnd(() => [admin, ...Object.values(clients)].forEach((client) => client.close()));
  const metric = (name: string, label = "user") => metricByLabel(member, `kvorum_tenant_${name}`, label);
  return { ...clients, metric };
});

test("a user holds at most its limit of leases, until one is revoked or expires, and a metric shows each user", async () => {
  const { ann, bob, root, metric } = shared();
  const results = await Promise.allSettled(Array.from({ length: 5 }, () => ann.lease.leaseGrant({ TTL: 600n })));
  const granted = results.flatMap((result) => (result.status === "fulfilled" ? [result.value.ID] : []));
  expect(granted).toHaveLength(2);
  await expect(ann.lease.leaseGrant({ TTL: 600n })).rejects.toMatchObject({
    code: Code.RESOURCE_EXHAUSTED,
    message: expect.stringContaining('quota exceeded for user "ann": it holds 2 of 2 leases'),
  });
  await expect(bob.lease.leaseGrant({ ID: granted[0], TTL: 600n })).rejects.toThrow("lease already exists");
  await bob.lease.leaseGrant({ TTL: 600n });
  expect(await metric("leases")).toEqual({ ann: 2, bob: 1 });
  expect(await metric("refused_requests_total", "limit")).toEqual({ leases: 4 });

  await root.lease.leaseRevoke({ ID: granted[0] });
  await ann.lease.leaseGrant({ TTL: 1n });
  await expect.poll(() => metric("leases")).toEqual({ ann: 1, bob: 1 });
});

test("the keys of a lease are charged to their prefixes, unless the caller may not read them", async () => {
  const { root, eve, metric } = shared();
  const { ID } = await root.lease.leaseGrant({ TTL: 600n });
  for (const key of [`/slow/a/${LONG_NAME}`, `/other/${LONG_NAME}`]) await root.kv.put({ key: bytes(key), lease: ID });
  await expect(eve.lease.leaseTimeToLive({ ID, keys: true })).rejects.toMatchObject({ code: Code.PERMISSION_DENIED });
  expect((await root.lease.leaseTimeToLive({ ID, keys: true })).keys).toHaveLength(2);
  expect((await metric("read_bytes_total", "prefix"))["/slow/a/"]).toBe(10_008);
  await expect(root.lease.leaseTimeToLive({ ID, keys: true }, IMPATIENT)).rejects.toMatchObject({
    code: Code.DEADLINE_EXCEEDED,
  });
  expect((await root.lease.leaseTimeToLive({ ID })).grantedTTL).toBe(600n);
});

test("the list of leases is charged to its user", async () => {
  const { lister, metric } = shared();
  await lister.lease.leaseLeases({});
  expect((await metric("read_bytes_total"))["lister"]).toBeGreaterThan(10);
  await expect(lister.lease.leaseLeases({}, IMPATIENT)).rejects.toMatchObject({ code: Code.DEADLINE_EXCEEDED });
});

test("the first response of Observe, and the previous values in a watch's history, are charged", async () => {
  const { root, metric } = shared();
  const value = new Uint8Array(10_000);
  const { ID: lease } = await root.lease.leaseGrant({ TTL: 600n });
  await root.election.campaign({ name: bytes("/slow/b/election"), lease, value });
  const observer = root.election.observe({ name: bytes("/slow/b/election") });
  await observer[Symbol.asyncIterator]().next();
  observer.cancel();

  const key = bytes("/slow/c/key");
  await root.kv.put({ key, value });
  const startRevision = (await root.kv.deleteRange({ key })).header.revision;
  const stream = root.watch.watch();
  stream.send({ requestUnion: { case: "createRequest", value: { key, startRevision, prevKv: true } } });
  for await (const { events } of stream) if (events.length > 0) break;
  const charged = await metric("read_bytes_total", "prefix");
  expect([charged["/slow/b/"] > 10_000, charged["/slow/c/"] > 10_000]).toEqual([true, true]);
});
