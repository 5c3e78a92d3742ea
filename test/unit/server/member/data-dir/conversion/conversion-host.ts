import { create, toBinary, type MessageInitShape } from "@bufbuild/protobuf";
import { StateMachine } from "#/server/state/apply/state-machine.ts";
import { ALL_BUCKETS, bucketKey, BUCKETS, META } from "#/server/storage/backend/buckets.ts";
import type { Store, StoreOperation } from "#/server/storage/backend/store.ts";
import { COMPATIBILITIES } from "#/server/lib/base/compatibility.ts";
import { crc32c } from "#/server/lib/base/crc32c.ts";
import { seededRandom, type Random } from "#/server/lib/base/prng.ts";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { initialState } from "#/server/member/data-dir/bootstrap/bootstrap.ts";
import { convertFromEtcd } from "#/server/member/data-dir/conversion/convert-from-etcd.ts";
import { convertToEtcd } from "#/server/member/data-dir/conversion/convert-to-etcd.ts";
import { finishInterruptedConversion } from "#/server/member/data-dir/conversion/finish-conversion.ts";
import { inspectEtcdData, isEtcdDataDir } from "#/server/member/data-dir/conversion/inspect-etcd-data.ts";
import { dataFolder, type DataFolder } from "#/server/member/data-dir/data-folder.ts";
import { recover } from "#/server/member/data-dir/recover.ts";
import type { Recovered } from "#/server/member/data-dir/recovered.ts";
import { scanRows } from "#/server/member/data-dir/restore/read-stopped-member.ts";
import { EntryApplier } from "#/server/member/data-dir/stopped-member/entry-applier.ts";
import { encodeWalMetadata } from "#/server/member/data-dir/wal-survey.ts";
import type { PeerCalls } from "#/server/lib/ports/network.ts";
import { InternalRaftRequestSchema } from "#/server/lib/proto/gen/raft_internal_pb.js";
import { EntryType, type ConfState, type Entry, type HardState } from "#/server/lib/proto/raft-message.ts";
import { confChangeOfEntry } from "#/server/consensus/raft/conf-change.ts";
import type { RowBatches } from "#/server/storage/snapshot/database-stream.ts";
import { readDatabase } from "#/server/storage/snapshot/snapshot-file.ts";
import { Wal, type WalAppend } from "#/server/storage/wal/wal.ts";
import { processDisk } from "#/test/simulation/server/member/process-disk.ts";
import { SimulatedProcess } from "#/test/simulation/server/member/simulated-process.ts";
import { SimulatedStores } from "#/test/simulation/server/member/simulated-stores.ts";
import { VirtualTime } from "#/test/simulation/server/member/virtual-time.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";
import { MACHINE_OPTIONS } from "#/test/support/storage/test-machine.ts";
import { writeDatabase } from "#/test/support/storage/write-database.ts";

const SEGMENT_BYTES = 4096;
const IDENTITY = { selfId: 1n, clusterId: 9n };
const MEMBERS = [1n, 2n, 3n].map((id) => ({
  id,
  name: `m${id}`,
  peerUrls: [`http://m${id}`],
  clientUrls: [],
  isLearner: false,
}));

/** The configuration of the three members. */
export const VOTERS: ConfState = {
  voters: [1n, 2n, 3n],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
};

/** Returns an entry with a request. */
export function requestEntry(
  index: number,
  term: number,
  request: MessageInitShape<typeof InternalRaftRequestSchema>,
): Entry {
  const data = toBinary(InternalRaftRequestSchema, create(InternalRaftRequestSchema, request));
  return { type: EntryType.Normal, index, term, data };
}

/** Returns puts of one term, each to a key of its own. */
export function puts(from: number, to: number, term: number, valueBytes = 10): readonly Entry[] {
  return Array.from({ length: to - from + 1 }, (_, i) =>
    requestEntry(from + i, term, {
      put: { key: Buffer.from(`key${from + i}`), value: new Uint8Array(valueBytes).fill(term) },
    }),
  );
}

/** Returns entries 1 to 4, which add three members and set the cluster's version. */
export function firstEntries(version = "3.6.0"): readonly Entry[] {
  return [...initialState(IDENTITY, MEMBERS).entries, requestEntry(4, 2, { clusterVersionSet: { ver: version } })];
}

/** All that a server would continue from. */
export interface MemberData {
  readonly appliedIndex: number;
  /** A line for each row of the keys and the members. */
  readonly rows: readonly string[];
  readonly confState: ConfState | undefined;
  readonly hardState: HardState;
  /** The index and the term of each entry that is not applied, as "INDEX/TERM". */
  readonly entries: readonly string[];
}

/** A simulated host with one member's data directory, whose WAL is separate. Each method runs in a new process. */
export class ConversionHost {
  readonly folder: DataFolder = dataFolder("/data", "/wal");
  readonly messages: string[] = [];
  disk = new SimulatedDisk();
  freeBytes = Infinity;
  dataMemoryBytes: number | undefined;
  /** Called before each call to the disk or a store. The process dies if it returns true. */
  diesAt: (operation: string, path: string) => boolean = () => false;
  #stores = new SimulatedStores();

  /** Creates a directory of etcd whose database has applied the entries `applied`. */
  static async ofEtcd(applied: readonly Entry[], appends: readonly Omit<WalAppend, "sync">[]): Promise<ConversionHost> {
    const host = new ConversionHost();
    const { disk, folder } = host;
    await disk.makeFolder(folder.snapshots);
    await host.writeDatabase("db", applied);
    const wal = await Wal.create(disk, folder.wal, {
      metadata: encodeWalMetadata(IDENTITY),
      segmentBytes: SEGMENT_BYTES,
    });
    for (const append of appends) await wal.append({ ...append, sync: true });
    await wal.close();
    for (const path of ["/", folder.root, folder.member, folder.wal]) await disk.syncFolder(path);
    return host;
  }

  /** Writes a database of etcd with the state after these entries. `changes` are written last. */
  async writeDatabase(name: string, entries: readonly Entry[], changes: readonly StoreOperation[] = []): Promise<void> {
    const [store, machine] = [new MemoryStore(), new StateMachine(MACHINE_OPTIONS)];
    runToCompletion(machine.loader().finish());
    for (const entry of entries) {
      const change = confChangeOfEntry(entry);
      if (change) machine.applyConfChange(entry, change);
      else await new EntryApplier({ machine, store }).apply(entry);
    }
    const position = { index: machine.consistentIndex, term: machine.term, confState: undefined };
    const version = machine.membership.clusterVersion ?? "";
    const versionRow = {
      key: bucketKey("meta", META.storageVersion),
      value: version < "3.6" ? undefined : Buffer.from(version),
    };
    await store.write([...runToCompletion(machine.seal(position)), versionRow, ...changes], { sync: true });
    const path = `${this.folder.snapshots}/${name}`;
    await this.disk.remove(path);
    await writeDatabase(this.disk, path, BUCKETS, () => scanRows(store.scan(ALL_BUCKETS)));
    await (await this.disk.open(path, "existing")).datasync();
    await this.disk.syncFolder(this.folder.snapshots);
  }

  copy(): ConversionHost {
    const copy = new ConversionHost();
    [copy.disk, copy.#stores] = [this.disk.copy(), this.#stores.copy()];
    return copy;
  }

  cutPower(random: Random): void {
    this.disk = this.disk.cutPower(random);
    this.#stores.cutPower(random);
  }

  /** Converts as a start does. Returns false if the process died. */
  toKvorum(): Promise<boolean> {
    return this.#run(async (options) => {
      await finishInterruptedConversion(options.disk, this.folder);
      if (await isEtcdDataDir(options.disk, this.folder)) await convertFromEtcd(options);
    });
  }

  /** Converts as `etcdutl convert-to-etcd` does. Returns false if the process died. */
  toEtcd(target?): Promise<boolean> {
    return this.#run(async (options) => {
      await finishInterruptedConversion(options.disk, this.folder);
      if (!(await isEtcdDataDir(options.disk, this.folder))) await convertToEtcd({ ...options, target });
    });
  }

  /** Recovers the member, which must be Kvorum's, and closes it after `use`. */
  async withKvorum<T>(use: (member: Recovered) => Promise<T>): Promise<T> {
    const options = this.#options();
    const member = await recover({
      ...options,
      machine: MACHINE_OPTIONS,
      cluster: { selfName: "m1", token: "", members: [] },
      clusterState: "existing",
      // A member that resumes from its data calls no peer.
      calls: {} as PeerCalls,
      lock: (path) => options.disk.lock(path),
    });
    try {
      return await use(member);
    } finally {
      await member.wal.close();
      await member.replica.store.close();
    }
  }

  kvorumData(): Promise<MemberData> {
    return this.withKvorum(async ({ replica, log: { appliedIndex, confState, hardState, entries } }) => ({
      appliedIndex,
      rows: await describeRows(scanRows(replica.store.scan(ALL_BUCKETS))),
      confState,
      hardState,
      entries: describeEntries(entries),
    }));
  }

  async etcdData(): Promise<MemberData> {
    const { database, log } = await inspectEtcdData({ disk: this.disk, folder: this.folder, dropsV2Data: false });
    return {
      appliedIndex: database.applied.index,
      rows: await describeRows(readDatabase(await this.disk.open(database.path, "read"))),
      confState: log.snapshot.confState,
      hardState: log.hardState,
      entries: describeEntries(log.entries),
    };
  }

  /** Lists the names in all folders that a conversion changes. */
  async names(): Promise<readonly string[]> {
    const { root, member, snapshots, wal } = this.folder;
    const lists = [root, member, snapshots, wal].map(async (path) =>
      (await this.disk.list(path)).map((name) => `${path}/${name}`),
    );
    return (await Promise.all(lists)).flat();
  }

  #run(work: (options: ReturnType<typeof processOptions>) => Promise<void>): Promise<boolean> {
    const options = this.#options();
    return Promise.race<boolean>([work(options).then(() => true), options.clock.death.catch(() => false)]);
  }

  #options(): ReturnType<typeof processOptions> {
    return processOptions(this, this.#stores);
  }
}

function processOptions(host: ConversionHost, stores: SimulatedStores) {
  const process = new SimulatedProcess({
    time: new VirtualTime(),
    random: { below: () => 1 },
    skew: { rate: 1, unixOffsetMs: 0 },
    diesAt: host.diesAt,
  });
  const faults = { doesSyncLie: false };
  const disk = processDisk(host.disk, process, faults);
  const log = (message: string): void => void host.messages.push(message);
  return {
    disk,
    clock: process,
    folder: host.folder,
    walSegmentBytes: SEGMENT_BYTES,
    openStore: (path: string): Promise<Store> => stores.open(disk, process, path, faults) as Promise<Store>,
    compatibility: COMPATIBILITIES["3.6"],
    dropsV2Data: false,
    dataMemoryBytes: host.dataMemoryBytes,
    freeBytes: async () => host.freeBytes,
    random: seededRandom(1),
    logger: { debug: log, info: log, warn: log, error: log },
    onProgress: () => undefined,
  };
}

async function describeRows(batches: RowBatches): Promise<readonly string[]> {
  const lines: string[] = [];
  for await (const rows of batches)
    for (const { bucket, key, value } of rows)
      if (bucket !== "meta") lines.push(`${bucket} ${Buffer.from(key).toString("hex")} ${String(crc32c(value))}`);
  return lines;
}

function describeEntries(entries: readonly Entry[]): readonly string[] {
  return entries.map(({ index, term }) => `${String(index)}/${String(term)}`);
}
