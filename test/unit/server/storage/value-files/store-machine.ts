import { bucketKey, bucketRange } from "#/server/storage/backend/buckets.ts";
import { encodeRevision } from "#/server/storage/backend/revision.ts";
import type { RowStore, Store, StoreRow, StoreScan } from "#/server/storage/backend/store.ts";
import type { Random } from "#/server/lib/base/prng.ts";
import { DiskError, noSpaceError } from "#/server/lib/ports/disk-error.ts";
import type { ValueFileLimits, ValueFileOptions } from "#/server/storage/value-files/value-file-options.ts";
import { openValueFileStore } from "#/server/storage/value-files/value-file-store.ts";
import { SimulatedStores } from "#/test/simulation/server/member/simulated-stores.ts";
import { diskRangeReader } from "#/test/support/storage/disk-range-reader.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";

export const FOLDER = "/store";
export const RECORDS = bucketRange("key");
export const LIMITS: ValueFileLimits = {
  rowPointers: 128,
  minFileBytes: 2000,
  maxFileBytes: 8000,
  minGarbageBytes: 0,
  chunkBytes: 1000,
  minFreeBytes: 0,
  cachedRows: 16,
};

/** A simulated disk with one store that has value files. */
export class StoreMachine {
  disk = new SimulatedDisk();
  /** Runs before every call to the disk or the row store. It may throw, or return a promise to delay the call. */
  beforeIo: (operation: string, path: string) => Promise<void> | void = () => undefined;
  /** The size of the disk. Only the value files count against it. */
  capacityBytes = Infinity;
  /** The row store that was opened last. */
  rows!: RowStore;
  readonly failures: unknown[] = [];
  readonly #stores = new SimulatedStores();

  async open(options: Partial<ValueFileOptions> = {}): Promise<Store> {
    const { rows, fileOptions } = await this.openRows();
    return openValueFileStore(rows, { ...fileOptions, ...options });
  }

  async openRows(): Promise<{ readonly rows: RowStore; readonly fileOptions: ValueFileOptions }> {
    const { disk } = this;
    disk.hook = undefined;
    await disk.makeFolder(FOLDER);
    await disk.syncFolder("/");
    const process = { beforeIo: async (operation: string) => this.beforeIo(operation, "rows") };
    const rows = await this.#stores.open(disk, process as never, FOLDER, { doesSyncLie: false });
    disk.hook = (operation, path) => (operation === "size" ? undefined : this.beforeIo(operation, path));
    const freeBytes = async (): Promise<number> => this.capacityBytes - this.valueBytes();
    rows.hasFreeSpace = async (bytes) => (await freeBytes()) >= bytes;
    this.rows = rows;
    const onFailure = (error: unknown) => this.failures.push(error);
    return {
      rows,
      fileOptions: { folder: FOLDER, disk, rangeReader: diskRangeReader(disk), freeBytes, limits: LIMITS, onFailure },
    };
  }

  cutPower(random: Random): void {
    this.disk = this.disk.cutPower(random);
    this.#stores.cutPower(random);
  }

  /** Returns the size of each value file by its path, without running `beforeIo`. */
  valueFiles(): Map<string, number> {
    return new Map([...this.disk.fileSizes(FOLDER)].filter(([path]) => path.endsWith(".val")));
  }

  valueBytes(): number {
    return [...this.valueFiles().values()].reduce((sum, size) => sum + size, 0);
  }
}

export function recordKey(revision: number): Uint8Array {
  return bucketKey("key", encodeRevision(revision, 0, false));
}

/** Returns a record whose every byte depends on its revision. */
export function record(revision: number, length = 300): Uint8Array {
  return Uint8Array.from({ length }, (_, index) => 1 + ((revision * 31 + index * (1 + (revision % 7))) % 255));
}

export function put(store: Store, revisions: readonly number[], length?: number): Promise<void> {
  const operations = revisions.map((revision) => ({ key: recordKey(revision), value: record(revision, length) }));
  return store.write(operations, { sync: true });
}

export function remove(store: Store, revisions: readonly number[]): Promise<void> {
  return store.write(
    revisions.map((revision) => ({ key: recordKey(revision), value: undefined })),
    { sync: true },
  );
}

export function revisionsUpTo(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index + 1);
}

/** Reads the rest of a scan, and closes it. */
export async function readAll(scan: StoreScan): Promise<StoreRow[]> {
  const all: StoreRow[] = [];
  for (let rows = await scan.next(700); rows.length > 0; rows = await scan.next(700)) all.push(...rows);
  await scan.close();
  return all;
}

/** Waits for the background work. The simulated disk needs only microtasks. */
export function settle(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}

export function diskFullError(path: string): DiskError {
  return new DiskError("write", path, noSpaceError());
}
