import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { MemberStep } from "#/server/process/pod/member-run.ts";
import { Membership } from "#/server/lib/proto/gen/kvorum_membership_pb.js";
import {
  AlarmRequest_AlarmAction,
  AlarmType,
  Auth,
  Cluster,
  KV,
  Lease,
  Maintenance,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { hashAgreement } from "#/test/support/clients/hash-agreement.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import type { Pod } from "#/test/support/operator/pod.ts";
import { LEASE, lostPrimary, memberFolder, volumeEntries } from "./lost-primary.ts";
import { ACCEPTED, BUMP, fileHashes, localKeys, Site } from "./sites.ts";

function storeFiles(member: string, suffix: string): readonly string[] {
  const store = join(
    member,
    "snap/db",
    readdirSync(join(member, "snap/db")).findLast((name) => name.startsWith("store-")) ?? "",
  );
  return readdirSync(store).flatMap((name) => (name.endsWith(suffix) ? [join(store, name)] : []));
}

const dbSizeInUse = async ({ server }: Pod) => (await server.client.status()).dbSizeInUse;

test("a standby's member on ordinal 2 becomes a new cluster with the same data, which grows and verifies", async () => {
  const { standby, keys, identity, revision } = await lostPrimary();
  const before = fileHashes(memberFolder(standby));
  const site = new Site("west-2");
  const pod = await site.takeVolume(standby).start();
  expect(await site.promote(pod)).toEqual({ state: "Prepared", revision: revision + BUMP });
  expect(await pod.identity()).toMatchObject({ phase: "Waiting", volume: "Empty" });
  expect(await site.promote(pod, 5 * BUMP)).toEqual({ state: "Prepared", revision: revision + BUMP });
  expect(fileHashes(memberFolder(pod))).toEqual(before);
  const linkCounts = (suffix: string) => storeFiles(memberFolder(pod), suffix).map((path) => statSync(path).nlink);
  expect(linkCounts(".val")).toEqual([2, 2, 1]);
  expect(linkCounts(".ldb")).toContain(2);

  await site.permitRestore(pod);
  const { client } = pod.server;
  const promoted = await pod.identity();
  expect(promoted.etcdClusterId).not.toBe(identity.etcdClusterId);
  expect(promoted).not.toHaveProperty("promotion");
  expect(promoted.site).toMatchObject({ role: "Primary", members: [promoted.memberId], removed: [] });
  expect((await client.members()).members).toMatchObject([{ name: "x-2", peerURLs: [pod.server.peerUrl] }]);
  expect(await localKeys(pod)).toEqual(keys);
  await expect(client.range({ key: bytes("last"), revision: BigInt(revision) })).rejects.toThrow("has been compacted");
  expect((await client.call(Lease.method.leaseTimeToLive, { ID: LEASE, keys: true })).keys).toHaveLength(1);
  expect((await client.call(Auth.method.userList, {})).users).toEqual(["shop"]);
  expect((await client.put("new", "write")).header?.revision).toBe(BigInt(revision + BUMP + 1));

  const second = await site.startPod("x-0");
  await site.operator.join(second);
  expect(await hashAgreement([pod.server, second.server])).toMatchObject({ isEqual: true });
  await expect.poll(async () => (await dbSizeInUse(pod)) - (await dbSizeInUse(second))).toBe(0n);
  expect(await pod.post("verify", { request: "a" })).toEqual(ACCEPTED);
  await expect.poll(() => pod.identity()).toMatchObject({ verification: { state: "Clean" }, damage: [] });
  expect(volumeEntries(pod)).toEqual(["lock", "member", "owner.json", "restored.json"]);
});

test("a promotion survives kill -9 at each step, and leaves the old data as it was until the permit", async () => {
  const { standby, keys, revision } = await lostPrimary();
  const before = fileHashes(memberFolder(standby));
  const site = new Site("west-2");
  const prepared = { state: "Prepared", revision: revision + BUMP };
  const building: readonly MemberStep[] = ["store-cloned", "log-applied", "store-promoted", "promotion-built"];
  for (const killAt of [...building, "promotion-prepared"] as const) {
    const pod = await site.takeVolume(standby, { killAt }).start();
    const { memberId, etcdClusterId, promotion, volume } = await pod.identity();
    expect({ killAt, volume, promotion }).toEqual({ killAt, volume: "Foreign", promotion: undefined });
    await pod.post("promote", { memberId, etcdClusterId, bumpRevision: BUMP, seenRevision: 0 });
    await pod.server.ended();
    expect(fileHashes(memberFolder(pod))).toEqual(before);
  }
  for (const killAt of ["permit-accepted", "replaced", "granted", "log-written", "started"] as const) {
    const pod = await site.takeVolume(standby, { killAt, uid: killAt }).start();
    expect({ killAt, promotion: (await pod.identity()).promotion }).toEqual({ killAt, promotion: prepared });
    await site.operator.offer(pod, site.operator.newPermit(pod, { mode: "Restore" })).catch(() => undefined);
    await pod.server.ended();
  }
  const pod = await site.takeVolume(standby).start();
  await pod.reaches("Running");
  expect(await localKeys(pod)).toEqual(keys);
  expect((await pod.server.client.put("new", "write")).header?.revision).toBe(BigInt(revision + BUMP + 1));
});

test("after a withdrawal, the standby resumes and frees the promotion without its primary", async () => {
  const { west, standby, keys, identity } = await lostPrimary();
  const site = new Site("west-2");
  const request = { ...identity, bumpRevision: BUMP, seenRevision: 0 };
  for (const killAt of ["log-applied", "promotion-prepared"] as const) {
    const pod = await site.takeVolume(standby, { killAt }).start();
    await pod.post("promote", request);
    await pod.server.ended();
    expect(volumeEntries(pod)).toHaveLength(4);
    const resumed = await west.takeVolume(standby).start();
    expect(await resumed.reaches("Running")).toMatchObject({ memberId: identity.memberId, site: { role: "Standby" } });
    expect(volumeEntries(resumed)).toEqual(["lock", "member", "owner.json"]);
    // The member may not have learned that its last entry was committed.
    expect(await localKeys(resumed)).toEqual(expect.arrayContaining(keys.filter(({ key }) => key !== "last")));
    expect(await resumed.post("promote", request)).toMatchObject({ status: 409 });
    await resumed.server.kill();
  }
});

test("a promotion keeps an entry beyond the commit index and the number of switchovers, but no alarm", async () => {
  const [east, west] = [new Site("east"), new Site("west")];
  const former = await east.bootstrap("east-0");
  const voter = await west.joinAsStandby("x-1", east);
  const { client } = voter.server;
  await west.operator.callAnyPod("the switchover", () => client.call(Membership.method.switchover, { number: 4 }));
  const { memberId: removed = "" } = await former.identity();
  await west.operator.remove(BigInt(`0x${removed}`));
  const { memberId, site: report } = await voter.identity();
  expect(report).toMatchObject({ members: [memberId], removed: [removed] });
  await voter.server.stop();
  // The leader must not step down before the write arrives.
  voter.server.start("--election-timeout=50000");
  await voter.reaches("Running");
  const alarm = { memberID: 5n, alarm: AlarmType.NOSPACE };
  // The deletion below is the next revision.
  const keptRevision = Number((await client.put("deleted", "value")).header!.revision) + 1;
  await client.call(Maintenance.method.alarm, { action: AlarmRequest_AlarmAction.ACTIVATE, ...alarm });
  const [port] = await freePorts(1);
  // The second voter never starts, so the leader learns of no further commit.
  await client.call(Cluster.method.memberAdd, { peerURLs: [`http://127.0.0.1:${String(port)}`] });
  await expect(client.call(KV.method.deleteRange, { key: bytes("deleted") }, 1000)).rejects.toThrow("DEADLINE");
  await voter.server.kill();

  const site = new Site("west-2");
  const pod = await site.takeVolume(voter).start();
  expect(await site.promote(pod, 500)).toEqual({
    state: "Prepared",
    revision: 500 + BUMP,
    lackedRevisions: 500 - keptRevision,
  });
  await site.permitRestore(pod);
  expect(await localKeys(pod)).toEqual([]);
  expect((await pod.identity()).site).toMatchObject({ switchovers: 4, removed: [] });
  expect((await pod.server.client.call(Maintenance.method.alarm, {})).alarms).toEqual([]);
});

test("a pod refuses to promote another member, and a damaged volume fails without a change", async () => {
  const { standby, identity } = await lostPrimary();
  const site = new Site("west-2");
  const request = { ...identity, bumpRevision: BUMP, seenRevision: 0 };
  const misnamed = await site.takeVolume(standby, { name: "x-1" }).start();
  expect(await misnamed.post("promote", request)).toMatchObject({ status: 409 });
  await misnamed.server.kill();
  const pod = await site.takeVolume(standby).start();
  expect(await pod.post("promote", { ...request, memberId: "1" })).toMatchObject({ status: 409 });
  expect(await pod.post("promote", { ...request, etcdClusterId: "1" })).toMatchObject({ status: 409 });
  expect(await pod.post("promote", { ...request, bumpRevision: 0.5 })).toMatchObject({ status: 400 });
  const member = memberFolder(pod);
  const wal = join(member, "wal", readdirSync(join(member, "wal")).find((name) => name.endsWith(".wal")) ?? "");
  for (const path of [storeFiles(member, ".ldb")[0] ?? "", storeFiles(member, ".val")[1] ?? "", wal]) {
    const intact = readFileSync(path);
    const offset = path.endsWith(".ldb") ? 100 : 1_000_000;
    writeFileSync(path, intact.with(offset, ~(intact[offset] ?? 0)));
    const before = fileHashes(member);
    const error = expect.stringMatching(`${path.split("/").at(-1) ?? ""}.*Promote another member`) as string;
    expect(await site.promote(pod)).toEqual({ state: "Failed", error });
    expect(fileHashes(member)).toEqual(before);
    expect(volumeEntries(pod)).toEqual(["lock", "member", "owner.json"]);
    writeFileSync(path, intact);
  }
  expect(await site.promote(pod)).toMatchObject({ state: "Prepared" });
});

test("a promotion extends the saved index and reads no old record, but refuses damage that the member has found", async () => {
  const { standby } = await lostPrimary();
  const [second, third, fourth] = [new Site("west-2"), new Site("west-3"), new Site("west-4")];
  const indexed = await second.takeVolume(standby).start();
  await second.promote(indexed);
  await second.permitRestore(indexed);
  await indexed.server.client.call(KV.method.deleteRange, { key: bytes("large/5") });
  await indexed.server.client.put("leased", "no more");
  const keys = await localKeys(indexed);
  await indexed.server.kill();
  // The file keeps this path in the next promotion.
  const path = storeFiles(memberFolder(indexed), ".val")[1] ?? "";
  const intact = readFileSync(path);
  const damaged = intact.with(1_000_000, 0);
  writeFileSync(path, damaged);

  const pod = await third.takeVolume(standby).start();
  expect(await third.promote(pod)).toMatchObject({ state: "Prepared" });
  await third.permitRestore(pod);
  writeFileSync(path, intact, { flag: "r+" });
  expect(await localKeys(pod)).toEqual(keys);
  expect((await pod.server.client.call(Lease.method.leaseTimeToLive, { ID: LEASE, keys: true })).keys).toEqual([]);
  writeFileSync(path, damaged, { flag: "r+" });
  await pod.post("verify", { request: "a" });
  await expect.poll(async () => (await pod.identity()).verification?.state).toBe("Damaged");
  await pod.server.stop();
  const refusal = { state: "Failed", error: expect.stringContaining(".val is damaged") as string };
  expect(await fourth.promote(await fourth.takeVolume(standby).start())).toEqual(refusal);
});
