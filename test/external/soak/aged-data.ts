import { join } from "node:path";
import { create, toBinary } from "@bufbuild/protobuf";
import { newClusterIdentity } from "#/server/member/data-dir/bootstrap/bootstrap.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { initialPosition } from "#/server/member/data-dir/restore/new-cluster-rows.ts";
import { restoreRows } from "#/server/member/data-dir/restore/restore-snapshot.ts";
import { positionRows } from "#/server/member/data-dir/store/import-database.ts";
import { storeFolder } from "#/server/member/data-dir/store/store-folders.ts";
import { encodeWalMetadata } from "#/server/member/data-dir/wal-survey.ts";
import { cryptoRandom } from "#/server/lib/system/crypto-random.ts";
import { nodeDisk as disk } from "#/server/storage/disk/node-disk.ts";
import { openDiskStore as openStore } from "#/server/storage/store/open-store.ts";
import { KeyValueSchema } from "#/server/lib/proto/gen/kv_pb.js";
import { writeShortLog } from "#/server/storage/wal/log-tail.ts";
import { segmentName } from "#/server/storage/wal/segment-name.ts";
import { removeWal } from "#/server/storage/wal/wal.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import type { Cluster } from "#/test/support/members/cluster.ts";
import { metaRows, putRow, slicesOf } from "#/test/support/storage/snapshot-rows.ts";

/** The only key in aged data. It sorts before the keys that `RandomOperations` may delete. */
export const OLD_KEY = "aged";

/** The counters of a cluster that has run for a long time. */
export interface Age {
  readonly revision: number;
  readonly index: number;
  readonly term: number;
  /** The version of `OLD_KEY`. */
  readonly version: number;
}

/** Gives each member of a new cluster a data directory in Kvorum's format, whose counters have these values. */
export async function writeAgedData({ members }: Cluster, { revision, index, term, version }: Age): Promise<void> {
  const record = { key: bytes(OLD_KEY), createRevision: 2n, modRevision: BigInt(revision), version: BigInt(version) };
  const row = {
    ...putRow(revision, OLD_KEY, bytes("")),
    value: toBinary(KeyValueSchema, create(KeyValueSchema, record)),
  };
  const initialMembers = members.map(({ name, peerUrl }) => ({ name, peerUrls: [peerUrl] }));
  for (const { name, dataDir } of members) {
    const cluster = { selfName: name, token: "aged", members: initialMembers };
    const target = { disk, openStore, folder: dataFolder(dataDir, undefined), cluster, random: cryptoRandom };
    const settings = { hasSeparateWalFolder: false, bumpRevision: 0 } as const;
    await restoreRows({ ...target, ...settings }, slicesOf([row, ...metaRows()]), "aged data");

    const identity = newClusterIdentity(cluster);
    const snapshot = { ...initialPosition(identity), index, term };
    const store = await target.openStore(storeFolder(target.folder, 0));
    await store.write(positionRows(snapshot), { sync: true });
    await store.close();
    await removeWal(disk, target.folder.wal);
    const log = {
      metadata: encodeWalMetadata(identity),
      snapshot,
      entries: [],
      hardState: { term, vote: 0n, commit: index },
    };
    await writeShortLog(disk, join(target.folder.wal, segmentName(1, index).file), log);
  }
}
