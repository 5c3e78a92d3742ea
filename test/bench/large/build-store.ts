import { randomBytes, randomInt } from "node:crypto";
import { StateMachine } from "#/server/state/apply/state-machine.ts";
import { encodeRevision } from "#/server/storage/backend/revision.ts";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { restoreRows } from "#/server/member/data-dir/restore/restore-snapshot.ts";
import { importDatabase } from "#/server/member/data-dir/store/import-database.ts";
import { ImportLoader } from "#/server/member/data-dir/store/import-loader.ts";
import { saveFirstIndex } from "#/server/member/data-dir/store/index-pages.ts";
import { storeFolder } from "#/server/member/data-dir/store/store-folders.ts";
import { cryptoRandom } from "#/server/lib/system/crypto-random.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { useNativeCrc32c } from "#/server/storage/checksums/native-crc32c.ts";
import { openDiskStore } from "#/server/storage/store/open-store.ts";
import { setBufferTrigger } from "#/server/lib/v8/major-collection.ts";
import { encodeRecord } from "#/server/state/mvcc/record-codec.ts";
import type { SnapshotRow } from "#/server/storage/snapshot/snapshot-file.ts";
import { MACHINE_OPTIONS } from "#/test/support/storage/test-machine.ts";
import type { Store } from "../shared/large-values.ts";

const BATCH_ROWS = 100;
const PROGRESS_ROWS = 500_000;
/** Values take their random bytes from a pool that is far larger than a file system's unit of compression. */
const POOL_BYTES = 16 * 1024 * 1024;

/**
 * Imports generated rows into a new data directory, which is several times as fast as writing them through the API. A
 * restore would spend half of its time on their SHA-256, so it only creates the empty directory.
 */
export async function buildStore(folder: string, values: Store, compression: number): Promise<void> {
  useNativeCrc32c();
  setBufferTrigger(false);
  const target = {
    disk: nodeDisk,
    openStore: openDiskStore,
    folder: dataFolder(folder, undefined),
    hasSeparateWalFolder: false,
    cluster: { selfName: "m0", token: "bench", members: [{ name: "m0", peerUrls: ["http://127.0.0.1:2380"] }] },
    bumpRevision: 0,
    random: cryptoRandom,
  } as const;
  await restoreRows(target, generateRows({ ...values, keys: 0 }, compression), folder);
  const store = await openDiskStore(storeFolder(target.folder, 0));
  const loader = new ImportLoader(new StateMachine(MACHINE_OPTIONS));
  await importDatabase(generateRows(values, compression), store, { loader, visit: () => true, finish: () => [] });
  runToCompletion(loader.finish());
  await saveFirstIndex(store, loader.machine);
  await store.close();
}

async function* generateRows({ keys, valueBytes }: Store, compression: number): AsyncGenerator<SnapshotRow[]> {
  const pool = randomBytes(POOL_BYTES + valueBytes);
  const value = Buffer.alloc(valueBytes, '{"name":"app","ready":true},');
  const row = (number: number): SnapshotRow => {
    const [offset, revision] = [randomInt(POOL_BYTES), number + 2];
    pool.copy(value, 0, offset, offset + Math.floor(valueBytes / compression));
    const version = { createRevision: revision, modRevision: revision, version: 1, lease: 0n };
    return {
      bucket: "key",
      key: encodeRevision(revision, 0, false),
      value: encodeRecord(keyOf(number), value, version),
    };
  };
  for (let first = 0; first < keys; first += BATCH_ROWS) {
    if (first % PROGRESS_ROWS === 0) console.log(`  importing the values: ${((100 * first) / keys).toFixed(0)}%`);
    yield Array.from({ length: Math.min(BATCH_ROWS, keys - first) }, (_, index) => row(first + index));
  }
}

/** Returns the key of a large object, as `keyID` in `driver/data.go` scatters it. */
function keyOf(number: number): Uint8Array {
  const product = BigInt.asUintN(64, BigInt(number + 1) * 0x9e3779b97f4a7c15n);
  const id = BigInt.asUintN(64, (product ^ (product >> 32n)) * 0xd6e8feb86659fd93n);
  return Buffer.from(`/registry/configmaps/${id.toString(16).padStart(16, "0")}`);
}
