import { spawnSync } from "node:child_process";
import { cpSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { MemberStep } from "../../../server/main/pod/member-run.ts";
import { Membership } from "../../../server/proto/gen/kvorum_membership_pb.js";
import {
  AlarmRequest_AlarmAction,
  AlarmType,
  Auth,
  Cluster,
  KV,
  Lease,
  Maintenance,
} from "../../../server/proto/gen/rpc_pb.js";
import { bytes } from "../../support/clients/etcd-client.ts";
import { hashAgreement } from "../../support/clients/hash-agreement.ts";
import { atEnd } from "../../support/harness/lifetime.ts";
import { tempFolder } from "../../support/harness/temp-folder.ts";
import { freePorts } from "../../support/network/free-ports.ts";
import type { Pod } from "../../support/operator/pod.ts";
import { ACCEPTED, BUMP, fileHashes, localKeys, Site } from "./sites.ts";

const LEASE = 77n;
/** With this many values of 128 KiB, a store has closed value files. */
const LARGE_VALUES = 80;

/** Starts a primary with one member and a standby with x-2, and kills both right after the last write. */
async function lostPrimary() {
  const [east, west] = [new Site("east"), new Site("west")];
  const primary = await east.bootstrap("east-0");
  const standby = await west.joinAsStandby("x-2", east);
  const { client } = primary.server;
  for (let i = 0; i < LARGE_VALUES; i++) await client.put(`large/${String(i)}`, String(i).padEnd(128 * 1024, "v"));
  await client.call(Lease.method.leaseGrant, { ID: LEASE, TTL: 3600n });
  await client.call(KV.method.put, { key: bytes("leased"), value: bytes("v"), lease: LEASE });
  await client.call(Auth.method.userAdd, { name: "shop", options: { noPassword: true } });
  // The restart moves the rows into a table.
  await standby.server.stop();
  await (await standby.start()).reaches("Running");
  await client.call(KV.method.deleteRange, { key: bytes("large/3") });
  await client.put("large/4", "replaced");
  const revision = Number((await client.put("last", "write")).header?.revision);
  await standby.server.client.range({ key: bytes("last") });
  const [keys, identity] = [await localKeys(standby), await standby.identity()];
  await Promise.all([standby.server.kill(), primary.server.kill()]);
  return { west, standby, keys, identity, revision };
}

function memberFolder({ server }: Pod, ...parents: readonly string[]): string {
  return join(server.dataDir, ...parents, "member");
}

function storeFiles(member: string, suffix: string): readonly string[] {
  const store = join(member, readdirSync(member).findLast((name) => name.startsWith("store-")) ?? "");
  return readdirSync(store).flatMap((name) => (name.endsWith(suffix) ? [join(store, name)] : []));
}

const dbSizeInUse = async ({ server }: Pod) => (await server.client.status()).dbSizeInUse;

function volumeEntries({ server }: Pod): readonly string[] {
  return readdirSync(server.dataDir).toSorted();
}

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

test("a promotion keeps an entry beyond the commit index, the alarms and the number of switchovers", async () => {
  const [east, west] = [new Site("east"), new Site("west")];
  const former = await east.bootstrap("east-0");
  const voter = await west.joinAsStandby("x-1", east);
  const { client } = voter.server;
  await west.operator.callAnyPod("the switchover", () => client.call(Membership.method.switchover, { number: 4 }));
  const { memberId: removed = "" } = await former.identity();
  await west.operator.remove(BigInt(`0x${removed}`));
  const { memberId, site: report } = await voter.identity();
  expect(report).toMatchObject({ members: [memberId], removed: [removed], canPromote: true });
  await voter.server.stop();
  // The leader must not step down before the write arrives.
  voter.server.start("--election-timeout=50000");
  await voter.reaches("Running");
  const alarm = { memberID: 5n, alarm: AlarmType.NOSPACE };
  await client.put("deleted", "value");
  await client.call(Maintenance.method.alarm, { action: AlarmRequest_AlarmAction.ACTIVATE, ...alarm });
  const [port] = await freePorts(1);
  // The second voter never starts, so the leader learns of no further commit.
  await client.call(Cluster.method.memberAdd, { peerURLs: [`http://127.0.0.1:${String(port)}`] });
  await expect(client.call(KV.method.deleteRange, { key: bytes("deleted") }, 1000)).rejects.toThrow("DEADLINE");
  await voter.server.kill();

  const site = new Site("west-2");
  const pod = await site.takeVolume(voter).start();
  expect(await site.promote(pod, 500)).toEqual({ state: "Prepared", revision: 500 + BUMP });
  await site.permitRestore(pod);
  expect(await localKeys(pod)).toEqual([]);
  expect((await pod.identity()).site).toMatchObject({ switchovers: 4, removed: [] });
  expect((await pod.server.client.call(Maintenance.method.alarm, {})).alarms).toMatchObject([alarm]);
});

test("a pod refuses to promote another member, and a damaged volume fails without a change", async () => {
  const { standby, identity } = await lostPrimary();
  const site = new Site("west-2");
  const request = { ...identity, bumpRevision: BUMP, seenRevision: 0 };
  const stranger = await site.takeVolume(standby, { name: "x-1" }).start();
  expect(await stranger.post("promote", request)).toMatchObject({ status: 409 });
  await stranger.server.kill();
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

test.runIf(process.geteuid?.() === 0)("a full volume fails without a change, and works once it has space", async () => {
  const { standby, keys } = await lostPrimary();
  const { dataDir } = standby.server;
  const copy = tempFolder();
  cpSync(dataDir, copy, { recursive: true });
  expect(spawnSync("mount", ["-t", "tmpfs", "-o", "size=400m", "tmpfs", dataDir]).status).toBe(0);
  atEnd(() => void spawnSync("umount", ["--lazy", dataDir]));
  cpSync(copy, dataDir, { recursive: true });
  const site = new Site("west-2");
  const pod = await site.takeVolume(standby).start();
  const before = fileHashes(memberFolder(pod));
  const filler = join(dataDir, "lost+found");
  expect(() => writeFileSync(filler, Buffer.alloc(400 * 1024 * 1024))).toThrow("ENOSPC");
  for (const freedBytes of [0, 100_000, 1_000_000]) {
    writeFileSync(filler, Buffer.alloc(statSync(filler).size - freedBytes));
    const error = expect.stringMatching(/volume is full.*Expand the volume/) as string;
    expect(await site.promote(pod)).toEqual({ state: "Failed", error });
    expect(volumeEntries(pod)).toEqual(["lock", "lost+found", "member", "owner.json"]);
  }
  expect(fileHashes(memberFolder(pod))).toEqual(before);
  rmSync(filler);
  expect(await site.promote(pod)).toMatchObject({ state: "Prepared" });
  await site.permitRestore(pod);
  expect(await localKeys(pod)).toEqual(keys);
});
