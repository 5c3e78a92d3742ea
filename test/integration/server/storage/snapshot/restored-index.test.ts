import { join } from "node:path";
import { expect, test } from "vitest";
import { StateMachine } from "#/server/state/apply/state-machine.ts";
import { hashInThread } from "#/server/cli/etcdutl/hash-thread.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { restoreRows } from "#/server/member/data-dir/restore/restore-snapshot.ts";
import { loadStore } from "#/server/member/data-dir/store/load-store.ts";
import { MIN_RECORDS_TO_SAVE_INDEX } from "#/server/storage/backend/saved-index.ts";
import { storeFolder } from "#/server/member/data-dir/store/store-folders.ts";
import { cryptoRandom } from "#/server/lib/system/crypto-random.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { openDiskStore } from "#/server/storage/store/open-store.ts";
import { hashFilePrefix } from "#/server/storage/snapshot/snapshot-file.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { metaRows, putRow, slicesOf } from "#/test/support/storage/snapshot-rows.ts";
import { MACHINE_OPTIONS } from "#/test/support/storage/test-machine.ts";

const cluster = { selfName: "a", token: "t", members: [{ name: "a", peerUrls: ["http://127.0.0.1:1"] }] };

test.each([
  { keys: MIN_RECORDS_TO_SAVE_INDEX - 1, bumpRevision: 0, readRecords: MIN_RECORDS_TO_SAVE_INDEX - 1 },
  { keys: MIN_RECORDS_TO_SAVE_INDEX, bumpRevision: 0, readRecords: 0 },
  { keys: MIN_RECORDS_TO_SAVE_INDEX, bumpRevision: 1000, readRecords: 0 },
])(
  "the first start after a restore of $keys keys with a bump of $bumpRevision reads $readRecords records",
  async ({ keys, bumpRevision, readRecords }) => {
    const folder = dataFolder(join(tempFolder(), "data"), undefined);
    const puts = Array.from({ length: keys }, (_, i) => putRow(i + 2, `key${String(i)}`, Uint8Array.of(1)));
    const target = { disk: nodeDisk, openStore: openDiskStore, random: cryptoRandom, folder, cluster, bumpRevision };
    await restoreRows(target, slicesOf([...puts, ...metaRows()]), "rows");
    const store = await openDiskStore(storeFolder(folder, 0));
    const machine = new StateMachine(MACHINE_OPTIONS);
    await loadStore(store, machine);
    await store.close();
    const { unsavedRecords, currentRevision, index } = machine.mvcc;
    expect([unsavedRecords, currentRevision]).toEqual([readRecords, keys + 1 + bumpRevision]);
    expect(puts.every((_, i) => index.get(`key${String(i)}`)?.newest().main === i + 2)).toBe(true);
  },
);

test("a restore's second thread hashes a file without a read on the first", async () => {
  const file = await nodeDisk.open(join(tempFolder(), "file"), "create");
  await file.write([Buffer.alloc(700_000, "content")], 0);
  expect(await hashInThread({ path: file.path }, 600_000)).toEqual(await hashFilePrefix(file, 600_000));
  await file.close();
});
