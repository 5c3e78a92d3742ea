import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { findLatest } from "../../../operator/backup/find-latest.ts";
import { differences, GuardedWriter } from "../../../operator/plugin/undo/undo-prefix.ts";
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
    message: expect.stringMatching(`are revision ${duringOutage} at \\S+ and revision ${resumed} at`),
  });
  await expect(own.backUp({ revision: newest + 1 })).rejects.toThrow(`is revision ${newest} at`);
  expect((await own.backUp({ revision: duringOutage })).revision).toBe(duringOutage);
  expect((await own.backUp({})).revision).toBe(newest);
  expect((await findLatest(own.store, { namespace: "ns", cluster: "x" }, () => {})).manifest.revision).toBe(resumed);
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
  await expect(own.backUp({ time: "2001-01-01T00:00:00Z" })).rejects.toThrow("the archiver was not running");

  const path = join(own.root, (await own.segments()).find(({ first, last }) => first === after && last === after).key);
  const bytes = readFileSync(path);
  expect(bytes.toString("latin1")).toMatch(/^age-encryption/);
  writeFileSync(path, bytes.subarray(0, -1));
  await expect(own.backUp({ revision: after })).rejects.toMatchObject({
    code: "Damaged",
    message: expect.stringContaining(`is revision ${before} at`),
  });
  own.keyFile = undefined;
  await expect(own.backUp({ revision: before })).rejects.toMatchObject({ code: "KeyNotFound" });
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
