import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { findLatestBackup } from "../../../operator/backup/operations/find-latest-backup.ts";
import { StoreError } from "../../../operator/backup/store/object-store.ts";
import { differences, GuardedWriter } from "../../../operator/plugin/undo/undo-prefix.ts";
import { manifestKey } from "../../../operator/types/backup/backup-layout.ts";
import { ArchivedCluster } from "../../support/archived-cluster.ts";
import { serverBinary } from "../../support/server-binary.ts";

const start = () => ArchivedCluster.start(serverBinary("kvorum"));
const put = async ({ client }, key, value = "v", lease = 0n) =>
  Number((await client.kv.put({ key: Buffer.from(key), value: Buffer.from(value), lease })).header.revision);
const PREFIX = { key: Buffer.from("p/"), rangeEnd: Buffer.from("p0") };

test("a store outage loses nothing, and a compaction during a pause makes a gap that is refused and needs a backup", async () => {
  const own = await start();
  const first = await own.startArchiver();
  await expect.poll(() => first.archiver.state().backupCause).toContain("needs a backup");
  await own.backUp();
  own.isStoreDown = true;
  const duringOutage = await put(own, "a");
  await expect.poll(() => first.archiver.state().problem?.reason).toBe("StoreUnreachable");
  await first.stop();

  const lost = await put(own, "b");
  await own.client.kv.compact({ revision: BigInt(await put(own, "c")), physical: true });
  const { archiver } = await own.startArchiver();
  await expect.poll(() => archiver.state().archive.lastGap).toContain(`revisions ${lost} to ${lost + 1}`);
  await expect.poll(() => archiver.state().backupCause).toContain("needs a backup");
  const { revision: resumed } = await own.backUp();
  const newest = await put(own, "d");
  await expect.poll(() => archiver.state().archive.revision).toBe(newest);

  await expect(own.backUp({ revision: lost })).rejects.toMatchObject({
    code: "TargetNotCovered",
    message: expect.stringMatching(`are revision ${duringOutage} and revision ${resumed}$`),
  });
  await expect(own.backUp({ revision: newest + 1 })).rejects.toThrow(`is revision ${newest}`);
  expect((await own.backUp({ revision: duringOutage })).revision).toBe(duringOutage);
  expect((await own.backUp({})).revision).toBe(newest);
  expect((await findLatestBackup(own.store, { namespace: "ns", cluster: "x" }, () => {})).manifest.revision).toBe(
    resumed,
  );
});

test("a time includes no later write, and a damaged segment or a lost key is named", async () => {
  const own = await start();
  const { archiver } = await own.startArchiver();
  await own.backUp();
  const before = await put(own, "secret-key");
  const isMarked = (revision) => async () =>
    (await own.segments()).some(({ last, timeMs }) => last === revision && timeMs > markedAfterMs);
  let markedAfterMs = Date.now();
  await expect.poll(isMarked(before)).toBe(true);
  const time = new Date().toISOString();
  const after = await put(own, "b");
  markedAfterMs = Date.now();
  await expect.poll(isMarked(after)).toBe(true);
  expect([(await own.backUp({ time })).revision, await archiver.revisionAt(Date.parse(time))]).toEqual([
    before,
    before,
  ]);
  await expect(own.backUp({ time: "2999-01-01T00:00:00Z" })).rejects.toThrow("after the end of the archive");
  await expect(own.backUp({ time: "2001-01-01T00:00:00Z" })).rejects.toThrow("the archive has no record");

  const path = join(own.root, (await own.segments()).find(({ first, last }) => first === after && last === after).key);
  const bytes = readFileSync(path);
  expect(bytes.toString("latin1")).toMatch(/^age-encryption/);
  writeFileSync(path, bytes.subarray(0, -1));
  await expect(own.backUp({ revision: after })).rejects.toMatchObject({
    code: "Damaged",
    message: expect.stringContaining(`is revision ${before}. One file cannot be read: _archive/`),
  });
  own.keyFile = undefined;
  await expect(own.backUp({ revision: before })).rejects.toMatchObject({ code: "KeyNotFound" });
});

const offered = (archiver) =>
  expect.poll(() => archiver.state().archive.recoverableFrom, { timeout: 20_000 }).toBeDefined();

test("a lost segment shrinks the window of a running archiver, refuses its times, and ends with the next backup", async () => {
  const own = await start();
  const { archiver } = await own.startArchiver();
  await own.backUp();
  await offered(archiver);
  const revisions = [];
  for (const key of ["a", "b", "c", "d"]) {
    revisions.push(await put(own, key));
    const writtenMs = Date.now();
    await expect.poll(() => Date.parse(archiver.state().archive.time), { timeout: 20_000 }).toBeGreaterThan(writtenMs);
  }
  const lost = (await own.segments()).filter(({ last }) => last === revisions[1] || last === revisions[2]);
  for (const { key } of lost) rmSync(join(own.root, key));
  await expect
    .poll(() => archiver.state())
    .toMatchObject({
      archive: { revision: revisions[0], lastGap: `revisions ${revisions[1]} to ${revisions[2]}` },
      isInterrupted: true,
      gapCause: expect.stringContaining("it was deleted from the store"),
      backupCause: expect.stringContaining("has a gap"),
    });
  const { time } = archiver.state().archive;
  const inside = new Date(lost.at(-1).timeMs - 100).toISOString();
  await expect(own.backUp({ time: inside })).rejects.toThrow(
    `the archive lacks the writes around ${inside}; the nearest that can be restored are ${time} and`,
  );
  expect((await own.backUp({ time })).revision).toBe(revisions[0]);

  await own.backUp();
  await expect.poll(() => archiver.state().archive.revision).toBe(revisions[3]);
  await offered(archiver);
  const { archive, backupCause } = archiver.state();
  expect([archive.recoverableFrom <= archive.time, backupCause]).toEqual([true, undefined]);
  for (const each of [archive.recoverableFrom, archive.time])
    expect((await own.backUp({ time: each })).revision).toBe(revisions[3]);
});

test("a restarted archiver knows that users need a backup, and lists the time that it missed", async () => {
  const own = await start();
  const first = await own.startArchiver();
  await own.backUp();
  await offered(first.archiver);
  await own.client.auth.userAdd({ name: "new", options: { noPassword: true } });
  await first.stop();
  const missed = await put(own, "a");
  const missedMs = Date.now();
  await expect.poll(() => Date.now() - missedMs, { timeout: 20_000 }).toBeGreaterThan(3000);
  const second = await own.startArchiver();
  await expect.poll(() => second.archiver.state().backupCause).toContain("users or roles have changed");
  await expect.poll(() => second.archiver.state().archive.untimed, { timeout: 20_000 }).toHaveLength(1);
  await second.stop();

  const { archiver } = await own.startArchiver();
  await expect.poll(() => archiver.state().archive.untimed).toHaveLength(1);
  const [{ from, to }] = archiver.state().archive.untimed;
  await expect(own.backUp({ time: new Date(missedMs + 1000).toISOString() })).rejects.toThrow(`are ${from} and ${to}`);
  expect([(await own.backUp({ time: from })).revision, (await own.backUp({ time: to })).revision]).toEqual([
    missed - 1,
    missed,
  ]);
  await own.backUp();
  await expect.poll(() => archiver.state().backupCause).toBeUndefined();
});

test("backups in an archive tier or with a wrong manifest stop neither the archiver nor a rebuild", async () => {
  const own = await start();
  const first = await own.startArchiver();
  const backups = [];
  for (const key of ["a", "b", "c"]) {
    await put(own, key);
    backups.push(await own.backUp());
  }
  const revision = await put(own, "d");
  await own.archived();
  await first.stop();
  own.store.archived.add(manifestKey(backups[0].key));
  const { archiver } = await own.startArchiver();
  await expect.poll(() => archiver.state().archive).toMatchObject({ revision, skippedBackups: 1 });
  expect(await findLatestBackup(own.store, own.timeline, () => {})).toMatchObject({
    manifest: { key: backups[2].key },
    skipped: [expect.stringContaining("is archived")],
  });

  writeFileSync(join(own.root, manifestKey(backups[2].key)), JSON.stringify({ ...backups[2], revision }));
  const rebuilt = await own.backUp({ revision });
  expect(rebuilt.note).toMatch(/from the backup b2 .* its manifest says/);
  expect((await own.contentOf(rebuilt)).keys).toHaveLength(4);

  const { key } = (await own.segments()).find(({ first: from, last }) => from <= revision && last === revision);
  own.store.archived.add(key);
  await expect(own.backUp({ revision })).rejects.toThrow(`can be restored is revision ${revision - 1}. 3 files`);
  own.store.thawed.add(key);
  expect((await own.backUp({ revision })).revision).toBe(revision);
});

test("the time of data that a restore has replaced leads to the commands that bring it back", async () => {
  const own = await start();
  const former = await own.startArchiver();
  await own.backUp();
  await offered(former.archiver);
  const { time } = former.archiver.state().archive;
  await former.stop();
  const next = await start();
  next.store = own.store;
  next.keyFile = own.keyFile;
  const { archiver } = await next.startArchiver();
  await expect(archiver.revisionAt(Date.parse(time))).rejects.toThrow(
    `run "kubectl kvorum restore x --to ${time} --into past", and then undo with --from past`,
  );
});

test("neither a store that refuses deletions nor another archiver's retention is a problem or a gap", async () => {
  const own = await start();
  const lines = [];
  const { archiver } = await own.startArchiver({ log: (line) => lines.push(line) });
  const { key } = await own.backUp();
  await put(own, "a");
  await own.archived();
  own.store.delete = () => Promise.reject(new StoreError("AccessDenied", "the object is locked"));
  await put(own, "b");
  const revision = await own.archived();
  await own.backUp();
  for (const file of [manifestKey(key), key]) rmSync(join(own.root, file));
  await expect.poll(() => lines).toContain("cannot delete the expired files: the object is locked");
  for (const segment of await own.segments()) if (segment.last < revision) rmSync(join(own.root, segment.key));
  const listings = own.store.listings;
  await expect.poll(() => own.store.listings, { timeout: 20_000 }).toBeGreaterThan(listings + 2);
  const { archive, problem } = archiver.state();
  expect([archive.revision, archive.lastGap, problem]).toEqual([revision, undefined, undefined]);
});

const name = (n) => `p/${String(n).padStart(4, "0")}/${"x".repeat(2000)}`;

test("a deletion that arrives in many fragments is one revision, and undo brings its keys back", async () => {
  const own = await start();
  await own.startArchiver();
  await own.backUp();
  for (let n = 0; n < 2000; n += 100) {
    const success = Array.from({ length: 100 }, (_, at) => ({
      request: { case: "requestPut", value: { key: Buffer.from(name(n + at)) } },
    }));
    await own.client.kv.txn({ success });
  }
  await put(own, "p/changed", "old");
  const revision = await put(own, "p/leased", "v", (await own.client.lease.leaseGrant({ TTL: 600n })).ID);
  await own.client.kv.deleteRange(PREFIX);
  await put(own, "p/changed", "new");
  await own.archived();
  expect((await own.contentOf(await own.backUp({ revision }))).keys).toHaveLength(2002);
  expect((await own.contentOf(await own.backUp({ revision: revision + 1 }))).keys).toEqual([]);

  const found = await Array.fromAsync(differences({ client: own.client, revision }, own.client, "p/"));
  expect(found.slice(1999).map(({ kind }) => kind)).toEqual(["Missing", "Changed", "Leased"]);
  await put(own, name(7), "a client was faster");
  const writer = new GuardedWriter(own.client);
  for (const each of found.slice(0, 2000)) await writer.add(each);
  await writer.flush();
  expect([writer.written, writer.overtaken.map((key) => Buffer.from(key).toString())]).toEqual([1999, [name(7)]]);
  expect((await own.client.kv.range({ ...PREFIX, countOnly: true })).count).toBe(2001n);
});
