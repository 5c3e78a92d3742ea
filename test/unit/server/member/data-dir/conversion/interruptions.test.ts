import { describe, expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { stagedPaths } from "#/server/member/data-dir/conversion/staged-files.ts";
import { hasConversionMarker, hasEtcdDatabase } from "#/server/member/data-dir/safeguards/etcd-guard.ts";
import { DiskError, noSpaceError } from "#/server/lib/ports/disk-error.ts";
import { searchStride, TEST_SEED } from "#/test/support/harness/test-seed.ts";
import { ConversionHost, firstEntries, puts, type MemberData } from "./conversion-host.ts";

const HARD_STATE = { term: 3, vote: 2n, commit: 8 };
const CHANGING_OPERATIONS = /^(write|written|synced|datasync|truncate|makeFolder|rename|remove|syncFolder)/;

/** A member that has applied entry 7, knows that 8 is committed, and also holds 9. */
function etcdHost(valueBytes = 10): Promise<ConversionHost> {
  const applied = [...firstEntries(), ...puts(5, 7, 2, valueBytes)];
  return ConversionHost.ofEtcd(applied, [{ entries: applied }, { entries: puts(8, 9, 3), hardState: HARD_STATE }]);
}

/** Expects that either etcd is kept out or has all the data, and that Kvorum or another way back ends with all of it. */
async function expectNothingLost(host: ConversionHost, data: MemberData): Promise<void> {
  const { disk, folder } = host;
  if (!(await hasConversionMarker(disk, folder))) {
    if (await hasEtcdDatabase(disk, folder)) expect(await host.etcdData()).toEqual(data);
    else expect(await host.copy().kvorumData()).toEqual(data);
    expect(await disk.exists(`${folder.snapshots}/db`)).toBe(true);
  }
  const [forward, back] = [host.copy(), host.copy()];
  await forward.toKvorum();
  expect(await forward.kvorumData()).toEqual(data);
  await back.toEtcd();
  expect(await back.etcdData()).toEqual(data);
}

describe.each(["toKvorum", "toEtcd"] as const)("%s", (direction) => {
  async function start(): Promise<{ readonly original: ConversionHost; readonly data: MemberData }> {
    const original = await etcdHost();
    const data = await original.etcdData();
    expect(data).toMatchObject({ appliedIndex: 7, hardState: HARD_STATE, entries: ["8/3", "9/3"] });
    if (direction === "toEtcd") await original.toKvorum();
    return { original, data };
  }

  test("loses nothing if the process is killed, or the power fails, at any step", async () => {
    const { original, data } = await start();
    const random = seededRandom(TEST_SEED);
    let step = 0;
    for (let isFinished = false; !isFinished; step += searchStride()) {
      const host = original.copy();
      let steps = 0;
      host.diesAt = (operation) => CHANGING_OPERATIONS.test(operation) && steps++ >= step;
      isFinished = await host[direction]();
      await expectNothingLost(host.copy(), data);
      for (const cut of [host.copy(), host.copy()]) {
        cut.cutPower(random);
        await expectNothingLost(cut, data);
      }
    }
    expect(step).toBeGreaterThan(30);
  });

  test("loses nothing if the disk fills at any write, and frees the staged files unless it has committed", async () => {
    const { original, data } = await start();
    let write = 0;
    for (let isFinished = false; !isFinished; write++) {
      const host = original.copy();
      let writes = 0;
      host.disk.hook = (operation, path) => {
        if (/^(write|makeFolder)$/.test(operation) && writes++ >= write)
          throw new DiskError(operation, path, noSpaceError());
      };
      isFinished = await host[direction]().catch((error: unknown) => {
        expect(error).toMatchObject({ isFull: true });
        return false;
      });
      host.disk.hook = undefined;
      if (!(await hasConversionMarker(host.disk, host.folder)))
        expect(String(await host.names())).not.toContain("converting");
      await expectNothingLost(host, data);
    }
    expect(write).toBeGreaterThan(5);
  });

  test("is refused unchanged if the space is short", async () => {
    const { original } = await start();
    const names = await original.names();
    original.freeBytes = 60 * 1024 * 1024;
    await expect(original[direction]()).rejects.toThrow(
      `needs ${direction === "toEtcd" ? 187 : 65} MiB of free space in /data, which has 60 MiB`,
    );
    expect(await original.names()).toEqual(names);
  });
});

/** Kills the process after its first batch. Each record fills a batch. */
function dieAfterOneBatch(host: ConversionHost): void {
  host.diesAt = (operation) => operation === "synced";
}

describe("an interrupted import", () => {
  test("ends even if every start is killed after one batch", async () => {
    const host = await etcdHost(1_100_000);
    const data = await host.etcdData();
    dieAfterOneBatch(host);
    for (let starts = 0; starts < 4; starts++) expect(await host.toKvorum()).toBe(false);
    let batches = 0;
    host.diesAt = (operation) => operation === "synced" && batches++ > 0;
    expect(await host.toKvorum()).toBe(true);
    host.diesAt = () => false;
    expect(await host.kvorumData()).toEqual(data);
  });

  test("starts over if etcd has run in between", async () => {
    const host = await etcdHost(1_100_000);
    dieAfterOneBatch(host);
    await host.toKvorum();
    await host.writeDatabase("db", [...firstEntries(), ...puts(5, 7, 2), ...puts(8, 8, 3)]);
    const data = await host.etcdData();
    host.diesAt = () => false;
    await host.toKvorum();
    expect(await host.kvorumData()).toEqual(data);
  });
});

test("a way back that was killed before its commit point does not undo what Kvorum writes afterwards", async () => {
  const host = await etcdHost();
  await host.toKvorum();
  host.diesAt = (operation, path) => operation === "remove" && path.endsWith("member/format");
  expect(await host.toEtcd()).toBe(false);
  host.diesAt = () => false;
  await expect(host.kvorumData()).rejects.toThrow("a conversion between etcd and Kvorum did not finish");
  await host.toKvorum();
  await host.withKvorum(({ wal }) => wal.append({ entries: puts(10, 10, 3), sync: true }));
  await host.toEtcd();
  expect((await host.etcdData()).entries).toEqual(["8/3", "9/3", "10/3"]);
});

test("the conversion gives up if etcd opens its database meanwhile", async () => {
  const host = await etcdHost();
  const names = await host.names();
  host.disk.hook = async (operation, path) => {
    if (operation !== "datasync" || !path.endsWith("converting.tmp")) return;
    await host.writeDatabase("db", [...firstEntries(), ...puts(5, 7, 2, 10_000)]);
  };
  await expect(host.toKvorum()).rejects.toThrow("etcd was started during the conversion");
  expect(await host.names()).toEqual(names);
});

test.each([
  ["toKvorum", "store"],
  ["toEtcd", "database"],
])("%s does not finish, and deletes nothing, if its staged %s is lost", async (direction, staged) => {
  const host = await etcdHost();
  if (direction === "toEtcd") await host.toKvorum();
  const path = stagedPaths(host.folder)[staged];
  host.diesAt = (operation, from) => operation === "rename" && from === path;
  expect(await host[direction]()).toBe(false);
  host.diesAt = () => false;
  await host.disk.remove(path);
  const names = await host.names();
  await expect(host[direction]()).rejects.toThrow(/cannot finish, because \/data\/\S+ is missing: restore a copy/);
  expect(await host.names()).toEqual(names);
});
