import { join } from "node:path";
import { byteString, bytesOf } from "#/server/lib/base/byte-string.ts";
import type { Random } from "#/server/lib/base/prng.ts";
import type { Pointers } from "#/server/storage/backend/pointers.ts";
import { MemoryStore, pointersOfScan } from "#/test/support/storage/memory-store.ts";
import type { RowStore, StoreOperation, StoreScan } from "#/server/storage/backend/store.ts";
import type { Disk } from "#/server/lib/ports/disk.ts";
import type { SimulatedProcess } from "./simulated-process.ts";
import type { StoreRange } from "#/server/storage/backend/buckets.ts";

/**
 * The file in a store's folder that holds the store's ID. The rows are kept in memory under that ID, so the folder can
 * be renamed, removed or lost like the folder of a real store.
 */
const ID_FILE = "CURRENT";

/** The data of a store that outlives its process. */
interface StoreData {
  readonly rows: Map<string, Uint8Array>;
  /** The batches that a power cut may lose, oldest first. */
  unsynced: (readonly StoreOperation[])[];
}

/** Deliberate bugs that can be added to a store, to verify that the checkers detect them. */
export interface StoreFaults {
  /** Whether a synced write reports success without making the batch durable. */
  readonly doesSyncLie: boolean;
}

/** All stores on one member's disk. */
export class SimulatedStores {
  readonly #stores = new Map<number, StoreData>();
  #lastId = 0;

  /** Simulates a power cut, which keeps only a random prefix of the unsynced batches. */
  cutPower(random: Random): void {
    for (const data of this.#stores.values()) {
      const survivingBatches = data.unsynced.slice(0, random.below(data.unsynced.length + 1));
      for (const operations of survivingBatches) applyOperations(data.rows, operations);
      data.unsynced = [];
    }
  }

  /** Returns an independent copy of the stores. */
  copy(): SimulatedStores {
    const copy = new SimulatedStores();
    for (const [id, { rows, unsynced }] of this.#stores)
      copy.#stores.set(id, { rows: new Map(rows), unsynced: [...unsynced] });
    copy.#lastId = this.#lastId;
    return copy;
  }

  /** Opens or creates the store in a folder, for one process. */
  async open(disk: Disk, process: SimulatedProcess, folder: string, faults: StoreFaults): Promise<RowStore> {
    const idPath = join(folder, ID_FILE);
    if (!(await disk.exists(idPath))) await this.#create(disk, folder, idPath);
    const file = await disk.open(idPath, "read");
    const id = Number(Buffer.from(await file.read(0, 16)).toString());
    await file.close();
    const data = this.#stores.get(id);
    if (!data) throw new Error(`no store ${String(id)} in ${folder}`);
    for (const operations of data.unsynced) applyOperations(data.rows, operations);
    // The unsynced batches become durable here, because a store rewrites its log when it is reopened.
    data.unsynced = [];
    const memory = new MemoryStore();
    await memory.write(
      [...data.rows].map(([key, value]) => ({ key: bytesOf(key), value })),
      { sync: true },
    );
    return new SimulatedStore(memory, data, process, folder, faults);
  }

  async #create(disk: Disk, folder: string, idPath: string): Promise<void> {
    const id = ++this.#lastId;
    await disk.makeFolder(folder);
    const tempPath = `${idPath}.new`;
    const file = await disk.open(tempPath, "write");
    await file.truncate(0);
    await file.write([Buffer.from(String(id))], 0);
    await file.datasync();
    await file.close();
    this.#stores.set(id, { rows: new Map(), unsynced: [] });
    await disk.rename(tempPath, idPath);
    await disk.syncFolder(folder);
  }
}

class SimulatedStore implements RowStore {
  readonly #memory: MemoryStore;
  readonly #data: StoreData;
  readonly #process: SimulatedProcess;
  readonly #folder: string;
  readonly #faults: StoreFaults;
  #lastWrite: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(memory: MemoryStore, data: StoreData, process: SimulatedProcess, folder: string, faults: StoreFaults) {
    this.#memory = memory;
    this.#data = data;
    this.#process = process;
    this.#folder = folder;
    this.#faults = faults;
  }

  async getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    await this.#beforeIo("get");
    return this.#memory.getMany(keys);
  }

  write(operations: readonly StoreOperation[], { sync }: { readonly sync: boolean }): Promise<void> {
    this.#lastWrite = this.#lastWrite.then(async () => {
      await this.#beforeIo("write");
      this.#data.unsynced.push(operations);
      await this.#memory.write(operations, { sync });
      await this.#beforeIo("written");
      if (!sync || this.#faults.doesSyncLie) return;
      for (const batch of this.#data.unsynced) applyOperations(this.#data.rows, batch);
      this.#data.unsynced = [];
      await this.#beforeIo("synced");
    });
    return this.#lastWrite;
  }

  scan(range: StoreRange): StoreScan {
    if (this.#isClosed) throw new Error(`${this.#folder}: scan of a closed store`);
    const scan = this.#memory.scan(range);
    return {
      next: async (...limits) => {
        await this.#beforeIo("scan");
        return scan.next(...limits);
      },
      rewind: (from) => {
        scan.rewind(from);
      },
      close: () => scan.close(),
    };
  }

  /** Tests without value files use these rows as a whole store. */
  pointers(range: StoreRange): AsyncIterable<Pointers> {
    return pointersOfScan(this.scan(range));
  }

  async compact(): Promise<void> {
    await this.#beforeIo("compact");
    await this.#memory.compact();
  }

  hasFreeSpace(): Promise<boolean> {
    return Promise.resolve(true);
  }

  sizeOnDisk(): Promise<number> {
    return this.#memory.sizeOnDisk();
  }

  async *verify(): AsyncGenerator<never> {
    yield* [];
  }

  findLostFiles(): Promise<readonly never[]> {
    return Promise.resolve([]);
  }

  async close(): Promise<void> {
    await this.#lastWrite;
    await this.#process.beforeIo("close", this.#folder);
    this.#isClosed = true;
  }

  async #beforeIo(operation: string): Promise<void> {
    if (this.#isClosed) throw new Error(`${this.#folder}: ${operation} on a closed store`);
    await this.#process.beforeIo(operation, this.#folder);
  }
}

function applyOperations(rows: Map<string, Uint8Array>, operations: readonly StoreOperation[]): void {
  for (const { key, value } of operations) {
    if (value) rows.set(byteString(key), value);
    else rows.delete(byteString(key));
  }
}
