import { ALL_BUCKETS } from "#/server/storage/backend/buckets.ts";
import { byteString } from "#/server/lib/base/byte-string.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { newClusterIdentity } from "#/server/member/data-dir/bootstrap/bootstrap.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { prepareDataFolder } from "#/server/member/data-dir/prepare-data-folder.ts";
import { writeLogIdentity, writeStoreIdentity } from "#/server/member/data-dir/safeguards/identity-marker.ts";
import { saveFirstIndex } from "#/server/member/data-dir/store/index-pages.ts";
import { storeFolder } from "#/server/member/data-dir/store/store-folders.ts";
import { encodeWalMetadata } from "#/server/member/data-dir/wal-survey.ts";
import { confChangeOfEntry } from "#/server/consensus/raft/conf-change.ts";
import { EntryType } from "#/server/lib/proto/raft-message.ts";
import { Wal } from "#/server/storage/wal/wal.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";
import { bytes, TestMachine, text } from "#/test/support/storage/test-machine.ts";
import { requestEntry } from "./conversion/conversion-host.ts";

const SEGMENT_BYTES = 16 * 1024;
const cluster = (token) => ({ selfName: "m", token, members: [{ name: "m", peerUrls: ["http://m:2380"] }] });

/** The identity of every stopped member. */
export const MEMBER = newClusterIdentity(cluster("old"));
/** A step of a history that saves the key index. */
export const SAVE_INDEX = Symbol("save the index");

export const put = (key, value = "1", lease = 0n) => ({ put: { key: bytes(key), value: bytes(value), lease } });
export const remove = (key, rangeEnd = "") => ({ deleteRange: { key: bytes(key), rangeEnd: bytes(rangeEnd) } });
export const grant = (ID) => ({ leaseGrant: { ID, TTL: 60n } });
export const revoke = (ID) => ({ leaseRevoke: { ID } });
export const compact = (revision) => ({ compaction: { revision: BigInt(revision) } });
/** A comparison that holds if the key has this value. */
export const hasValue = (key, value) => ({
  key: bytes(key),
  target: 3,
  targetUnion: { case: "value", value: bytes(value) },
});

export function txn(compare, success, failure = []) {
  const cases = { put: "requestPut", deleteRange: "requestDeleteRange", txn: "requestTxn", range: "requestRange" };
  const operations = (requests) =>
    requests.flatMap(Object.entries).map(([kind, value]) => ({ request: { case: cases[kind], value } }));
  return { txn: { compare, success: operations(success), failure: operations(failure) } };
}

/** A disk that does not preallocate, because a restore's segment would take 64 MB of memory. */
class SparseDisk extends SimulatedDisk {
  override async open(path, mode) {
    const file = await super.open(path, mode);
    const truncate = async (size) => file.truncate(Math.min(size, Math.max(await file.size(), SEGMENT_BYTES)));
    return { ...file, truncate, allocate: async () => {} };
  }
}

/** A store that counts its open scans. */
export class CountingStore extends MemoryStore {
  openScans = 0;

  override scan(range) {
    const scan = super.scan(range);
    this.openScans++;
    return { ...scan, close: async () => void this.openScans-- };
  }
}

export async function storeWith(rows) {
  const store = new CountingStore();
  await store.write(
    rows.map(([key, value]) => ({ key, value })),
    { sync: true },
  );
  return store;
}

export function rowsOf(store, range = ALL_BUCKETS) {
  return MemoryStore.prototype.scan.call(store, range).next(Infinity);
}

/** Returns the current value of each key. */
export function valuesOf(machine) {
  const { kvs } = machine.range({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
  return Object.fromEntries(kvs.map(({ key, value }) => [text(key), text(value)]));
}

/** Returns the target of a restore. Its `load` starts a state machine from the result. */
export function restoreTarget(disk = new SparseDisk(), fields = {}) {
  const store = new MemoryStore();
  return {
    disk,
    store,
    openStore: (path) => disk.makeFolder(path).then(() => store),
    folder: dataFolder("/new", undefined),
    hasSeparateWalFolder: false,
    cluster: cluster("new"),
    bumpRevision: 0,
    random: seededRandom(1),
    load: async () => new TestMachine({}, await rowsOf(store)),
    ...fields,
  };
}

/**
 * Creates the data directory of a cluster's only member. Its store has applied `stored`, and its WAL also has `logged`.
 * A step is a request, an entry without its position, or `SAVE_INDEX`. The first put has revision 2. The result has the store's
 * `rows`, and the `machine` after all steps.
 */
export async function stoppedMember(stored, logged = [], { walFolder = "", ...markerFields } = {}) {
  const [disk, folder, machine] = [new SparseDisk(), dataFolder("/old", walFolder), new TestMachine()];
  const entries = [];
  const apply = async (step) => {
    if (step === SAVE_INDEX) return saveFirstIndex({ write: async (rows) => machine.write(rows) }, machine.machine);
    const index = entries.length + 1;
    const entry = "type" in step ? { ...step, index, term: 2 } : requestEntry(index, 2, step);
    entries.push(entry);
    if (!("type" in step)) machine.apply(step);
    else if (step.type !== EntryType.Normal) machine.machine.applyConfChange(entry, confChangeOfEntry(entry));
    machine.finishCompactions();
  };
  for (const step of [...MEMBER.entries, ...stored]) await apply(step);
  const rows = machine.rows();
  for (const step of logged) await apply(step);

  const path = storeFolder(folder, 0);
  const identity = { ...MEMBER, logId: 7n, bornAt: 0, walFolder: folder.wal, ...markerFields };
  await prepareDataFolder(disk, folder);
  await disk.makeFolder(path);
  await writeStoreIdentity(disk, path, identity);
  const wal = await Wal.create(disk, folder.wal, { metadata: encodeWalMetadata(MEMBER), segmentBytes: SEGMENT_BYTES });
  await wal.append({ entries, hardState: { term: 2, vote: 0n, commit: entries.length }, sync: true });
  await wal.close();
  await writeLogIdentity(disk, folder.wal, identity);
  return { disk, folder, storeFolder: path, identity, rows, machine };
}

/** Returns rows in a form that is quick to compare. */
export function rowTexts(rows) {
  return rows.map(([key, value]) => `${byteString(key)}=${byteString(value)}`);
}
