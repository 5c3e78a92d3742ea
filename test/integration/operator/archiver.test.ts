import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { findLatestBackup } from "#/operator/backup/operations/find-latest-backup.ts";
import { StoreError } from "#/operator/backup/store/object-store.ts";
import { differences, GuardedWriter } from "#/operator/plugin/undo/undo-prefix.ts";
import { manifestKey } from "#/operator/types/backup/backup-layout.ts";
import { ArchivedCluster } from "#/test/support/backup/archived-cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";

/**
 * Starts a cluster to archive. The archiver writes every change of the cluster to the backup store, in files called
 * segments. With a target revision or time, `backUp` rebuilds a snapshot from a backup and the segments.
 */
const start = () => ArchivedCluster.start(serverBinary("kvorum"));
const put = async ({ client }, key, value = "v", lease = 0n) =>
  Number((await client.kv.put({ key: Buffer.from(key), value: Buffer.from(value), lease })).header.revision);
const PREFIX = { key: Buffer.from("p/"), rangeEnd: Buffer.from("p0") };

test("a store outage loses no revisions, but a compaction while the archiver is stopped leaves a gap that cannot be restored, and the archiver requests a backup", async () => {
  const cluster = await start();
  const first = await cluster.startArchiver();
  await expect.poll(() => first.archiver.state().backupCause).toContain("needs a backup");
  await cluster.backUp();
  cluster.isStoreDown = true;
  const duringOutage = await put(cluster, "a");
  await expect.poll(() => first.archiver.state().problem?.reason).toBe("StoreUnreachable");
  await first.stop();

  const lost = await put(cluster, "b");
  await cluster.client.kv.compact({ revision: BigInt(await put(cluster, "c")), physical: true });
  const { archiver } = await cluster.startArchiver();
  await expect.poll(() => archiver.state().archive.lastGap).toContain(`revisions ${lost} to ${lost + 1}`);
  await expect.poll(() => archiver.state().backupCause).toContain("needs a backup");
  const { revision: resumed } = await cluster.backUp();
  const newest = await put(cluster, "d");
  await expect.poll(() => archiver.state().archive.revision).toBe(newest);

  await expect(cluster.backUp({ revision: lost })).rejects.toMatchObject({
    code: "TargetNotCovered",
    message: expect.stringMatching(`are revision ${duringOutage} and revision ${resumed}$`),
  });
  await expect(cluster.backUp({ revision: newest + 1 })).rejects.toThrow(`is revision ${newest}`);
  expect((await cluster.backUp({ revision: duringOutage })).revision).toBe(duringOutage);
  expect((await cluster.backUp({})).revision).toBe(newest);
  const recorded = { clusterID: archiver.state().archive.clusterID, revision: newest, source: "EtcdBackupSchedule h" };
  expect((await cluster.backUp({ stored: [recorded, { ...recorded, clusterID: "old" }] })).revision).toBe(newest);
  await expect(cluster.backUp({ stored: [{ ...recorded, revision: newest + 156 }] })).rejects.toMatchObject({
    code: "TargetNotCovered",
    message: expect.stringMatching(
      `ends at revision ${newest} .* EtcdBackupSchedule h has recorded revision ${newest + 156} `,
    ),
  });
  const afterRestore = { stored: [{ ...recorded, clusterID: "new", isCurrent: true }] };
  await expect(cluster.backUp(afterRestore)).rejects.toThrow("of cluster ID new");
  expect((await cluster.backUp({ ...afterRestore, clusterID: recorded.clusterID })).revision).toBe(newest);
  expect((await findLatestBackup(cluster.store, { namespace: "ns", cluster: "x" }, () => {})).manifest.revision).toBe(
    resumed,
  );
});

test("a restore to a time includes no later write, and reports a damaged segment or a missing encryption key", async () => {
  const cluster = await start();
  const { archiver } = await cluster.startArchiver();
  await cluster.backUp();
  const before = await put(cluster, "secret-key");
  const hasTimestampedSegment = (revision) => async () =>
    (await cluster.segments()).some(({ last, timeMs }) => last === revision && timeMs > writtenMs);
  let writtenMs = Date.now();
  await expect.poll(hasTimestampedSegment(before)).toBe(true);
  const time = new Date().toISOString();
  const after = await put(cluster, "b");
  writtenMs = Date.now();
  await expect.poll(hasTimestampedSegment(after)).toBe(true);
  expect([(await cluster.backUp({ time })).revision, await archiver.revisionAt(Date.parse(time))]).toEqual([
    before,
    before,
  ]);
  await expect(cluster.backUp({ time: "2999-01-01T00:00:00Z" })).rejects.toThrow("after the end of the archive");
  await expect(cluster.backUp({ time: "2001-01-01T00:00:00Z" })).rejects.toThrow("the archive has no record");

  const path = join(
    cluster.root,
    (await cluster.segments()).find(({ first, last }) => first === after && last === after).key,
  );
  const bytes = readFileSync(path);
  expect(bytes.toString("latin1")).toMatch(/^age-encryption/);
  writeFileSync(path, bytes.subarray(0, -1));
  await expect(cluster.backUp({ revision: after })).rejects.toMatchObject({
    code: "Damaged",
    message: expect.stringContaining(`is revision ${before}. One file cannot be read: _archive/`),
  });
  const withDamagedFileKey = bytes
    .toString("latin1")
    .replace(/(?<=-> \S+ \S+\n)./, (first) => (first === "A" ? "B" : "A"));
  writeFileSync(path, withDamagedFileKey, "latin1");
  await expect(cluster.backUp({ revision: after })).rejects.toMatchObject({
    code: "KeyNotFound",
    message: expect.stringContaining("If no key is missing there, the file is damaged"),
  });
  cluster.keyFile = undefined;
  await expect(cluster.backUp({ revision: before })).rejects.toMatchObject({ code: "KeyNotFound" });
});

const waitUntilRecoverable = (archiver) =>
  expect.poll(() => archiver.state().archive.recoverableFrom, { timeout: 20_000 }).toBeDefined();

test("a deleted segment shrinks a running archiver's recovery window until the next backup, and times in the gap are rejected", async () => {
  const cluster = await start();
  const { archiver } = await cluster.startArchiver();
  await cluster.backUp();
  await waitUntilRecoverable(archiver);
  const revisions = [];
  for (const key of ["a", "b", "c", "d"]) {
    revisions.push(await put(cluster, key));
    const writtenMs = Date.now();
    await expect.poll(() => Date.parse(archiver.state().archive.time), { timeout: 20_000 }).toBeGreaterThan(writtenMs);
  }
  const lost = (await cluster.segments()).filter(({ last }) => last === revisions[1] || last === revisions[2]);
  for (const { key } of lost) rmSync(join(cluster.root, key));
  await expect
    .poll(() => archiver.state())
    .toMatchObject({
      archive: { revision: revisions[0], lastGap: `revisions ${revisions[1]} to ${revisions[2]}` },
      isInterrupted: true,
      gapCause: expect.stringContaining("it was deleted from the store"),
      backupCause: expect.stringContaining("has a gap"),
    });
  const { time } = archiver.state().archive;
  const timeInGap = new Date(lost.at(-1).timeMs - 100).toISOString();
  await expect(cluster.backUp({ time: timeInGap })).rejects.toThrow(
    `the archive lacks the writes around ${timeInGap}; the nearest that can be restored are ${time} and`,
  );
  expect((await cluster.backUp({ time })).revision).toBe(revisions[0]);

  await cluster.backUp();
  await expect.poll(() => archiver.state().archive.revision).toBe(revisions[3]);
  await waitUntilRecoverable(archiver);
  const { archive, backupCause } = archiver.state();
  expect([archive.recoverableFrom <= archive.time, backupCause]).toEqual([true, undefined]);
  for (const boundaryTime of [archive.recoverableFrom, archive.time])
    expect((await cluster.backUp({ time: boundaryTime })).revision).toBe(revisions[3]);
});

test("a restarted archiver requests a backup after users changed, and lists the period that it missed", async () => {
  const cluster = await start();
  const first = await cluster.startArchiver();
  await cluster.backUp();
  await waitUntilRecoverable(first.archiver);
  await cluster.client.auth.userAdd({ name: "new", options: { noPassword: true } });
  await first.stop();
  const missed = await put(cluster, "a");
  const missedMs = Date.now();
  await expect.poll(() => Date.now() - missedMs, { timeout: 20_000 }).toBeGreaterThan(3000);
  const second = await cluster.startArchiver();
  await expect.poll(() => second.archiver.state().backupCause).toContain("users or roles have changed");
  await expect.poll(() => second.archiver.state().archive.untimed, { timeout: 20_000 }).toHaveLength(1);
  await second.stop();

  const { archiver } = await cluster.startArchiver();
  await expect.poll(() => archiver.state().archive.untimed).toHaveLength(1);
  const [{ from, to }] = archiver.state().archive.untimed;
  await expect(cluster.backUp({ time: new Date(missedMs + 1000).toISOString() })).rejects.toThrow(
    `are ${from} and ${to}`,
  );
  expect([(await cluster.backUp({ time: from })).revision, (await cluster.backUp({ time: to })).revision]).toEqual([
    missed - 1,
    missed,
  ]);
  await cluster.backUp();
  await expect.poll(() => archiver.state().backupCause).toBeUndefined();
});

test("backups in a cold storage tier or with a wrong manifest stop neither the archiver nor the rebuild of a snapshot", async () => {
  const cluster = await start();
  const first = await cluster.startArchiver();
  const backups = [];
  for (const key of ["a", "b", "c"]) {
    await put(cluster, key);
    backups.push(await cluster.backUp());
  }
  // The last write needs a segment of its own.
  await cluster.archived();
  const revision = await put(cluster, "d");
  await cluster.archived();
  await first.stop();
  cluster.store.archived.add(manifestKey(backups[0].key));
  const { archiver } = await cluster.startArchiver();
  await expect.poll(() => archiver.state().archive).toMatchObject({ revision, skippedBackups: 1 });
  expect(await findLatestBackup(cluster.store, cluster.timeline, () => {})).toMatchObject({
    manifest: { key: backups[2].key },
    skipped: [expect.stringContaining("is archived")],
  });

  writeFileSync(join(cluster.root, manifestKey(backups[2].key)), JSON.stringify({ ...backups[2], revision }));
  const rebuilt = await cluster.backUp({ revision });
  expect(rebuilt.note).toMatch(/from the backup b2 .* its manifest says/);
  expect((await cluster.contentOf(rebuilt)).keys).toHaveLength(4);

  const { key } = (await cluster.segments()).find(({ first: from, last }) => from <= revision && last === revision);
  cluster.store.archived.add(key);
  await expect(cluster.backUp({ revision })).rejects.toThrow(`can be restored is revision ${revision - 1}. 3 files`);
  cluster.store.thawed.add(key);
  expect((await cluster.backUp({ revision })).revision).toBe(revision);
});

test("a target time from before a restore replaced the data is rejected, and the error lists the commands that recover the old data", async () => {
  const cluster = await start();
  const former = await cluster.startArchiver();
  await cluster.backUp();
  await waitUntilRecoverable(former.archiver);
  const { time } = former.archiver.state().archive;
  await former.stop();
  const nextCluster = await start();
  nextCluster.store = cluster.store;
  nextCluster.keyFile = cluster.keyFile;
  const { archiver } = await nextCluster.startArchiver();
  await expect(archiver.revisionAt(Date.parse(time))).rejects.toThrow(
    `run "kubectl kvorum restore x --to ${time} --into past", and then undo with --from past`,
  );
});

test("neither a store that refuses deletions nor another archiver's retention is reported as a problem or a gap", async () => {
  const cluster = await start();
  const lines = [];
  const { archiver } = await cluster.startArchiver({ log: (line) => lines.push(line) });
  const { key } = await cluster.backUp();
  await put(cluster, "a");
  await cluster.archived();
  cluster.store.delete = () => Promise.reject(new StoreError("AccessDenied", "the object is locked"));
  await put(cluster, "b");
  const revision = await cluster.archived();
  await cluster.backUp();
  for (const file of [manifestKey(key), key]) rmSync(join(cluster.root, file));
  await expect.poll(() => lines).toContain("cannot delete the expired files: the object is locked");
  for (const segment of await cluster.segments()) if (segment.last < revision) rmSync(join(cluster.root, segment.key));
  const listings = cluster.store.listings;
  await expect.poll(() => cluster.store.listings, { timeout: 20_000 }).toBeGreaterThan(listings + 2);
  const { archive, problem } = archiver.state();
  expect([archive.revision, archive.lastGap, problem]).toEqual([revision, undefined, undefined]);
});

const longKey = (n) => `p/${String(n).padStart(4, "0")}/${"x".repeat(2000)}`;

test("a deletion that arrives in many fragments is archived as one revision, and undo restores its keys", async () => {
  const cluster = await start();
  await cluster.startArchiver();
  await cluster.backUp();
  for (let n = 0; n < 2000; n += 100) {
    const success = Array.from({ length: 100 }, (_, index) => ({
      request: { case: "requestPut", value: { key: Buffer.from(longKey(n + index)) } },
    }));
    await cluster.client.kv.txn({ success });
  }
  await put(cluster, "p/changed", "old");
  const revision = await put(cluster, "p/leased", "v", (await cluster.client.lease.leaseGrant({ TTL: 600n })).ID);
  await cluster.client.kv.deleteRange(PREFIX);
  await put(cluster, "p/changed", "new");
  await cluster.archived();
  expect((await cluster.contentOf(await cluster.backUp({ revision }))).keys).toHaveLength(2002);
  expect((await cluster.contentOf(await cluster.backUp({ revision: revision + 1 }))).keys).toEqual([]);

  const changes = await Array.fromAsync(differences({ client: cluster.client, revision }, cluster.client, "p/"));
  expect(changes.slice(1999).map(({ kind }) => kind)).toEqual(["Missing", "Changed", "Leased"]);
  await put(cluster, longKey(7), "a client was faster");
  const writer = new GuardedWriter(cluster.client);
  for (const difference of changes.slice(0, 2000)) await writer.add(difference);
  await writer.flush();
  expect([writer.written, writer.overtaken.map((key) => Buffer.from(key).toString())]).toEqual([1999, [longKey(7)]]);
  expect((await cluster.client.kv.range({ ...PREFIX, countOnly: true })).count).toBe(2001n);
});
