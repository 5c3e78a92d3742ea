import { expect, test } from "vitest";
import { COMPATIBILITIES } from "#/server/lib/base/compatibility.ts";
import { convertFromEtcd } from "#/server/member/data-dir/conversion/convert-from-etcd.ts";
import { convertToEtcd } from "#/server/member/data-dir/conversion/convert-to-etcd.ts";
import { inspectEtcdData } from "#/server/member/data-dir/conversion/inspect-etcd-data.ts";
import { stagedPaths } from "#/server/member/data-dir/conversion/staged-files.ts";
import { ExplainedError } from "#/server/lib/base/explained-error.ts";
import { AuditedHost, contents } from "../audited-host.ts";
import { ConversionHost, firstEntries, puts } from "./conversion-host.ts";

async function etcdHost(applied, logged = applied, commit = logged.length) {
  const { disk } = await ConversionHost.ofEtcd(applied, [
    { entries: logged, hardState: { term: 2, vote: 1n, commit } },
  ]);
  return new AuditedHost({ disk });
}

test.each([
  ["3.7", "3.6", "start without --compatibility, or first downgrade the cluster"],
  ["3.5", "3.7", "taking it over is an upgrade, so start with --compatibility=3.6"],
])("the data of etcd %s is refused unchanged in mode %s", async (release, mode, remedy) => {
  const host = await etcdHost(firstEntries(`${release}.0`));
  const before = await contents(host.disk);
  await expect(convertFromEtcd(host.options({ compatibility: COMPATIBILITIES[mode] }))).rejects.toThrow(
    `it belongs to etcd ${release}: ${remedy}`,
  );
  expect(await contents(host.disk)).toEqual(before);
});

test.each([
  [5, "with", puts(4, 4, 2)],
  [6, "without", []],
])("data that names no version counts as that of etcd 3.%d if it is %s records", async (minor, _, records) => {
  const host = await etcdHost([...firstEntries().slice(0, 3), ...records]);
  expect((await inspectEtcdData(host.options())).release).toEqual({ major: 3, minor });
});

test("a database without any entry is accepted although the WAL has not committed one", async () => {
  const host = await etcdHost([], firstEntries(), 0);
  expect((await inspectEtcdData(host.options())).log.entries).toHaveLength(4);
});

/** Returns a host whose conversion was killed while it filled the store, and the options of the next start. */
async function killedImport(errorAtOpen) {
  const host = await etcdHost(firstEntries());
  await new Promise((resolve) => {
    void convertFromEtcd(host.options({ openStore: () => new Promise(resolve) }));
  });
  await host.disk.makeFolder(`${stagedPaths(host.folder).store}/part`);
  const [options, errors] = [host.options(), errorAtOpen ? [errorAtOpen] : []];
  const openStore = (path) => (errors.length > 0 ? Promise.reject(errors.pop()) : options.openStore(path));
  return { host, options: { ...options, openStore } };
}

test.each([
  ["continues a store that opens", undefined, true],
  ["starts over, with a warning, if the store is damaged", new ExplainedError("damaged"), false],
])("the start after a killed import %s", async (_, error, isKept) => {
  const { host, options } = await killedImport(error);
  await convertFromEtcd(options);
  const { replica } = await host.start();
  expect(await host.disk.exists(`${replica.storeFolder}/part`)).toBe(isKept);
  expect(host.warnings).toEqual(error ? [expect.stringContaining("starts over")] : []);
});

test("the start after a killed import does not hide a bug by starting over", async () => {
  const bug = new TypeError("a bug");
  await expect(convertFromEtcd((await killedImport(bug)).options)).rejects.toBe(bug);
});

test("a directory on which no member has run cannot go back to etcd", async () => {
  await expect(convertToEtcd(new AuditedHost().options())).rejects.toThrow("no member has run on it");
});

test.each([
  [5, true],
  [6, false],
])("with %i of 6 entries committed, the way back warns of uncommitted ones: %s", async (commit, expected) => {
  const host = await etcdHost(firstEntries(), [...firstEntries(), ...puts(5, 6, 2)], commit);
  await convertFromEtcd(host.options());
  expect((await convertToEtcd(host.options())).hasUncommittedEntries).toBe(expected);
});

test("a member whose store has lost what the WAL no longer has cannot go back to etcd", async () => {
  const host = await etcdHost(firstEntries());
  await convertFromEtcd(host.options());
  await host.start({}, async ({ replica: { store } }) => {
    const rows = await store.scan({ from: Uint8Array.of(0) }).next(Infinity);
    await store.write(
      rows.map(([key]) => ({ key, value: undefined })),
      { sync: true },
    );
  });
  await expect(convertToEtcd(host.options())).rejects.toThrow("cannot go back to etcd");
});
