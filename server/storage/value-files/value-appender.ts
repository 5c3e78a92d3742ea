import { crc32c } from "../../lib/base/crc32c.ts";
import type { DiskFile } from "../../lib/ports/disk.ts";
import type { FileTable } from "./file-table.ts";
import { valueFilePath, type ValueFileOptions } from "./value-file-options.ts";
import type { ValuePointer } from "../backend/pointers.ts";

/**
 * A file is sealed when it holds this fraction of all value files' bytes. A small store then frees its space in small
 * steps, and a large store has few files.
 */
const FILE_SHARE = 1 / 16;

/** The file that receives new records. It is opened or created when the first one arrives. */
interface ActiveFile {
  readonly number: number;
  sizeBytes: number;
  handle: DiskFile | undefined;
  hasUnsyncedWrites: boolean;
}

/**
 * Appends records to the newest value file, and starts a new file when that one is full or lost. A file is only a
 * sequence of records, because the pointers hold their lengths and checksums. Calls must not overlap.
 */
export class ValueAppender {
  readonly #options: ValueFileOptions;
  readonly #table: FileTable;
  #active: ActiveFile;
  /** The sync and close of the previous file, which runs while the next one fills. A failure stays here for good. */
  #sealing: Promise<void> = Promise.resolve();
  #hasUnsyncedName = false;

  constructor(options: ValueFileOptions, table: FileTable) {
    this.#options = options;
    this.#table = table;
    const { number = 1, sizeBytes = 0 } = table.files.at(-1) ?? {};
    this.#active = { number, sizeBytes, handle: undefined, hasUnsyncedWrites: false };
  }

  /** The number of the file that receives new records. All files with lower numbers are sealed. */
  get activeFile(): number {
    return this.#active.number;
  }

  /**
   * Writes the records without syncing them, and returns their pointers. If it fails on a full disk, the appender stays
   * usable, and the records that it wrote are garbage.
   */
  async append(records: readonly Uint8Array[]): Promise<readonly ValuePointer[]> {
    const { folder, isLost } = this.#options;
    if (records.length > 0 && isLost && (await isLost(valueFilePath(folder, this.activeFile)))) await this.seal();
    const pointers: ValuePointer[] = [];
    while (pointers.length < records.length) {
      if (this.#active.sizeBytes >= this.#fullBytes) await this.seal();
      const active = this.#active;
      const from = pointers.length;
      let offset = active.sizeBytes;
      while (pointers.length < records.length && offset - active.sizeBytes < this.#options.limits.chunkBytes) {
        const record = records[pointers.length] as Uint8Array;
        pointers.push({ file: active.number, offset, length: record.length, crc: crc32c(record) });
        offset += record.length;
      }
      const handle = (active.handle ??= await this.#open(active));
      active.hasUnsyncedWrites = true;
      await handle.write(records.slice(from, pointers.length), active.sizeBytes);
      this.#table.grow(active.number, offset - active.sizeBytes);
      active.sizeBytes = offset;
    }
    return pointers;
  }

  /** Opens the active file before its first record, so that writes still succeed if the folder is removed. */
  async openEarly(): Promise<void> {
    this.#active.handle ??= await this.#open(this.#active);
    await this.sync();
  }

  /** Makes all appended records durable, together with the names of their files. */
  async sync(): Promise<void> {
    await this.#sealing;
    await syncFile(this.#active);
    if (!this.#hasUnsyncedName) return;
    await this.#options.disk.syncFolder(this.#options.folder);
    this.#hasUnsyncedName = false;
  }

  /** Ends the active file, so that a collection may take it. Does nothing if the file is empty. */
  async seal(): Promise<void> {
    const sealed = this.#active;
    if (sealed.sizeBytes === 0) return;
    await this.#sealing;
    this.#active = { number: sealed.number + 1, sizeBytes: 0, handle: undefined, hasUnsyncedWrites: false };
    this.#sealing = syncFile(sealed).finally(() => sealed.handle?.close());
    // The next call of `sync` reports a failure.
    this.#sealing.catch(() => undefined);
  }

  async close(): Promise<void> {
    await this.#sealing.catch(() => undefined);
    const { handle } = this.#active;
    this.#active.handle = undefined;
    await handle?.close();
  }

  get #fullBytes(): number {
    const { minFileBytes, maxFileBytes } = this.#options.limits;
    return Math.min(Math.max(this.#table.sizeBytes * FILE_SHARE, minFileBytes), maxFileBytes);
  }

  #open({ number }: ActiveFile): Promise<DiskFile> {
    this.#hasUnsyncedName = true;
    return this.#options.disk.open(valueFilePath(this.#options.folder, number), "write");
  }
}

async function syncFile(file: ActiveFile): Promise<void> {
  if (!file.hasUnsyncedWrites) return;
  await file.handle?.datasync();
  file.hasUnsyncedWrites = false;
}
