import { join } from "node:path";
import { ALL_BUCKETS, BUCKETS } from "../../../storage/backend/buckets.ts";
import type { Store } from "../../../storage/backend/store.ts";
import { V2Store } from "../../../state/cluster/v2-store.ts";
import type { Disk } from "../../../lib/ports/disk.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import {
  databaseBytes,
  databaseChunks,
  layOutDatabase,
  type RowBatches,
} from "../../../storage/snapshot/database-stream.ts";
import { encodeSnapFile, snapFileName } from "../../../storage/snapshot/snap-file.ts";
import type { ShortLog } from "../../../storage/wal/log-tail.ts";
import type { DataFolder } from "../data-folder.ts";
import { writeDurableFile } from "../../../storage/disk/durable-file.ts";
import { scanRows } from "../restore/read-stopped-member.ts";
import { stagedPaths } from "./staged-files.ts";

/** The database is synced in steps, because unwritten pages count against a container's memory limit. */
const SYNC_BYTES = 64 * 1024 * 1024;

/** Where etcd's database is staged, and who hears of the progress. */
export interface StageOptions {
  readonly disk: Disk;
  readonly folder: DataFolder;
  readonly logger: Logger;
  /** Called with the bytes of the database that have been written so far, and its size. */
  readonly onProgress: (bytes: number, totalBytes: number) => void;
}

/**
 * Writes the store as a bbolt database, and the `.snap` file from which etcd 3.6 takes the members. `check` gets the
 * database's size before anything is written. Returns that size.
 */
export async function stageEtcdDatabase(
  { disk, folder, logger, onProgress }: StageOptions,
  store: Store,
  { snapshot }: ShortLog,
  check: (totalBytes: number) => Promise<void>,
): Promise<number> {
  const path = stagedPaths(folder).database;
  await disk.remove(path);
  const v2Store = new V2Store();
  const scan = store.scan(ALL_BUCKETS);
  try {
    const layout = await layOutDatabase(BUCKETS, loadInto(v2Store, scanRows(scan)));
    const totalBytes = databaseBytes(layout);
    await check(totalBytes);
    const { index, term, confState } = snapshot;
    logger.info("writing etcd's database", { "database-size-bytes": totalBytes, "applied-index": index });
    await writeChunks(disk, path, databaseChunks(layout, BUCKETS, scanRows(scan)), (bytes) =>
      onProgress(bytes, totalBytes),
    );
    if (confState) {
      const snapFile = encodeSnapFile({ data: v2Store.encode(), metadata: { index, term, confState } });
      await writeDurableFile(disk, join(folder.snapshots, snapFileName(snapshot)), snapFile);
    }
    await disk.syncFolder(folder.snapshots);
    return totalBytes;
  } finally {
    await scan.close();
  }
}

async function* loadInto(v2Store: V2Store, batches: RowBatches): RowBatches {
  for await (const rows of batches) {
    for (const { bucket, key, value } of rows) v2Store.load(bucket, key, value);
    yield rows;
  }
}

async function writeChunks(
  disk: Disk,
  path: string,
  chunks: AsyncIterable<Uint8Array>,
  onWritten: (totalBytes: number) => void,
): Promise<void> {
  const file = await disk.open(path, "create");
  try {
    let [offset, syncedOffset] = [0, 0];
    for await (const chunk of chunks) {
      await file.write([chunk], offset);
      offset += chunk.length;
      onWritten(offset);
      if (offset - syncedOffset < SYNC_BYTES) continue;
      await file.datasync();
      syncedOffset = offset;
    }
    await file.datasync();
  } finally {
    await file.close();
  }
}
