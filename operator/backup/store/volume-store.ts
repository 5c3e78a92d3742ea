import { join } from "node:path";
import { replaceFile } from "../../../server/storage/disk/durable-file.ts";
import { fileStats } from "../../../server/storage/disk/file-stats.ts";
import { makeDurableFolder } from "../../../server/storage/disk/durable-folder.ts";
import type { Disk, DiskFile } from "../../../server/lib/ports/disk.ts";
import { DiskError } from "../../../server/lib/ports/disk-error.ts";
import { diskErrorMessage } from "../job/disk-error-message.ts";
import {
  StoreError,
  type ObjectSource,
  type ListedObject,
  type ObjectStore,
  type StoreFault,
  type StoredObject,
} from "./object-store.ts";

/** The size of the buffer that is used to write an object. */
const COPY_BUFFER_BYTES = 4 * 1024 * 1024;
/** The suffix of an object's file while it is being written. Listings omit such files. */
const PARTIAL_SUFFIX = ".part";
/** An archiver never repeats a name, so only a listing can delete the partial file of one that was killed. */
const PARTIAL_ARCHIVE_FILE = /\.(seg|untimed)\.part$/;
/** Such a file is abandoned once it has not changed for this long. */
export const ABANDONED_AFTER_MS = 24 * 60 * 60 * 1000;

/**
 * An object store in a folder on a mounted volume. An object becomes visible through a single rename, after all of it
 * is on disk.
 */
export class VolumeStore implements ObjectStore {
  readonly description: string;
  readonly #disk: Disk;
  readonly #root: string;
  readonly #freeBytes: ((folder: string) => Promise<number>) | undefined;

  constructor(disk: Disk, root: string, freeBytes?: (folder: string) => Promise<number>) {
    this.#freeBytes = freeBytes;
    this.#disk = disk;
    this.#root = root;
    this.description = `volume at ${root}`;
  }

  async put(key: string, source: ObjectSource): Promise<{ readonly parts: number }> {
    const path = this.#path(key);
    await this.#withStoreErrors(`writing ${key}`, async () => {
      // Fail if the root folder is missing. The volume is then not mounted, and the backup would be lost with the pod.
      await this.#disk.list(this.#root);
      if (await this.#disk.exists(path)) {
        const advice = "backups are never overwritten: give the new backup another name";
        throw new StoreError("AlreadyExists", `${this.description}: ${key} already exists; ${advice}`);
      }
      const folder = join(path, "..");
      await makeDurableFolder(this.#disk, folder);
      const write = async (partialPath: string): Promise<void> => {
        await this.#requireSpace(key, source);
        await this.#write(partialPath, source);
      };
      await replaceFile(this.#disk, path, write, path + PARTIAL_SUFFIX);
      await this.#disk.syncFolder(folder);
    });
    return { parts: 1 };
  }

  read(key: string, position: number, length: number): Promise<Uint8Array> {
    return this.#withStoreErrors(`reading ${key}`, () =>
      this.#withFile(key, async (file) => {
        const bytes = await file.read(position, length);
        if (bytes.length === length) return bytes;
        const end = `it ends at ${String(position + bytes.length)}`;
        throw new StoreError("Unexpected", `${this.description}: reading ${key} failed: ${end}`);
      }),
    );
  }

  async head(key: string): Promise<StoredObject | undefined> {
    return this.#withStoreErrors(`looking up ${key}`, async () => {
      await this.#disk.list(this.#root);
      if (!(await this.#disk.exists(this.#path(key)))) return undefined;
      return this.#withFile(key, async (file) => ({ key, size: await file.size() }));
    });
  }

  async *list(prefix: string): AsyncGenerator<ListedObject> {
    const folder = prefix.slice(0, Math.max(0, prefix.lastIndexOf("/")));
    for (const key of await this.#withStoreErrors(`listing ${prefix}`, () => this.#keysBelow(folder))) {
      if (!key.startsWith(prefix)) continue;
      const stats = await this.#withStoreErrors(`looking up ${key}`, () => fileStats(this.#path(key)));
      if (!stats) continue;
      if (!key.endsWith(PARTIAL_SUFFIX)) yield { key, ...stats };
      const isAbandoned = PARTIAL_ARCHIVE_FILE.test(key) && Date.now() - stats.modifiedMs > ABANDONED_AFTER_MS;
      // The volume may be mounted read-only.
      if (isAbandoned) await this.#disk.remove(this.#path(key)).catch(() => undefined);
    }
  }

  async delete(key: string): Promise<void> {
    await this.#withStoreErrors(`deleting ${key}`, async () => {
      const path = this.#path(key);
      await this.#disk.list(this.#root);
      if (!(await this.#disk.exists(path))) return;
      await this.#disk.remove(path);
      await this.#disk.syncFolder(join(path, ".."));
    });
  }

  close(): void {
    // Nothing is held open.
  }

  async #write(path: string, source: ObjectSource): Promise<void> {
    const file = await this.#disk.open(path, "create");
    try {
      const buffer = new Uint8Array(COPY_BUFFER_BYTES);
      for (let position = 0; position < source.size; position += COPY_BUFFER_BYTES) {
        const length = Math.min(COPY_BUFFER_BYTES, source.size - position);
        await file.write([await source.read(position, length, buffer)], position);
      }
      await file.datasync();
    } finally {
      await file.close();
    }
  }

  async #withFile<T>(key: string, use: (file: DiskFile) => Promise<T>): Promise<T> {
    const file = await this.#disk.open(this.#path(key), "read");
    try {
      return await use(file);
    } finally {
      await file.close();
    }
  }

  async #keysBelow(folder: string): Promise<readonly string[]> {
    await this.#disk.list(this.#root);
    const folderPath = folder === "" ? this.#root : this.#path(folder);
    const keys: string[] = [];
    const names = (await this.#disk.exists(folderPath)) ? await this.#disk.list(folderPath) : [];
    for (const name of names) {
      // Skip this folder, because the files that a file system check leaves there are not part of the store.
      if (folderPath === this.#root && name === "lost+found") continue;
      const key = folder === "" ? name : `${folder}/${name}`;
      try {
        keys.push(...(await this.#keysBelow(key)));
      } catch (error) {
        if (!(error instanceof DiskError) || error.code !== "ENOTDIR") throw error;
        keys.push(key);
      }
    }
    return keys;
  }

  /**
   * Returns the path for a key, and rejects a key that could point outside the root folder. Generated keys are always
   * safe, but a key that a user typed may not be.
   */
  #path(key: string): string {
    const segments = key.split("/");
    if (segments.some((segment) => segment === "" || segment === "." || segment === "..")) {
      throw new StoreError("Invalid", `${this.description}: "${key}" is not a path within the volume`);
    }
    return join(this.#root, ...segments);
  }

  async #withStoreErrors<T>(operation: string, run: () => Promise<T>): Promise<T> {
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      const [fault, advice] = this.#diagnose(error);
      throw new StoreError(fault, `${this.description}: ${operation} failed (${diskErrorMessage(error)}); ${advice}`, {
        cause: error,
      });
    }
  }

  #diagnose({ code = "", path }: DiskError): readonly [StoreFault, string] {
    if (code === "ENOENT" && path === this.#root) return ["Invalid", "mount the store's PVC"];
    return DIAGNOSIS_BY_CODE[code] ?? ["Unavailable", "the operation will be retried"];
  }

  /** Refuses an object that would fill the volume. Some network file systems report no free space, or fail to. */
  async #requireSpace(key: string, { size }: ObjectSource): Promise<void> {
    const free = await this.#freeBytes?.(this.#root).catch(() => undefined);
    if (!free || free >= size) return;
    const sizes = `${key} needs ${String(size)} bytes, and ${String(free)} are free`;
    throw new StoreError("NoSpace", `${this.description}: ${sizes}; free up space on the volume`);
  }
}

const ACCESS_ADVICE =
  "give the pod's group write access to the volume, or set the store's spec.jobs.podSecurityContext.runAsUser to the user that wrote the backups";

const DIAGNOSIS_BY_CODE: Readonly<Record<string, readonly [StoreFault, string]>> = {
  ENOENT: ["NotFound", "correct the key, or use another backup"],
  ENOTDIR: ["Invalid", "a file exists where a directory is expected"],
  EISDIR: ["Invalid", "a directory exists where a file is expected"],
  EACCES: ["AccessDenied", ACCESS_ADVICE],
  EPERM: ["AccessDenied", ACCESS_ADVICE],
  EROFS: ["AccessDenied", "mount the volume read-write"],
  ENOSPC: ["NoSpace", "free up space on the volume"],
  EDQUOT: ["NoSpace", "free up space on the volume"],
};
