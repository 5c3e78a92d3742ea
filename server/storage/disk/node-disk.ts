import * as fs from "node:fs";
import * as path from "node:path";
import type { Disk, DiskFile } from "../../lib/ports/disk.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import { holdProcessLock } from "./process-lock.ts";

/** Only the owner may access the data, as with etcd's PrivateFileMode and PrivateDirMode. */
const FILE_MODE = 0o600;
const FOLDER_MODE = 0o700;
const READABLE_FILE_MODE = 0o644;
/** POSIX's IOV_MAX. A write with more buffers is split into several calls. */
const MAX_BUFFERS_PER_CALL = 1024;
/**
 * `allocate` writes zeros in steps of this size. It syncs every few steps, because a WAL sync can wait for all zeros
 * that are being synced.
 */
const ZERO_STEP_BYTES = 1024 * 1024;
const ZERO_STEPS_PER_SYNC = 2;

/**
 * Whether synced writes use O_DSYNC. Only Linux qualifies, because on other systems O_DSYNC guarantees less than
 * libuv's fdatasync. On macOS, it leaves the data in the drive's cache.
 */
const HAS_SYNCED_WRITES = process.platform === "linux";

const { O_CREAT, O_DSYNC, O_WRONLY, O_EXCL, O_RDONLY, O_RDWR } = fs.constants;
const OPEN_FLAGS = {
  create: O_RDWR | O_CREAT | O_EXCL,
  write: O_RDWR | O_CREAT,
  existing: O_RDWR,
  read: O_RDONLY,
} as const;

/**
 * The `Disk` port on the local file system. Calls run in libuv's thread pool, so the event loop does not wait for I/O.
 */
export const nodeDisk: Disk = {
  open: (file, mode) => openFile(file, mode, FILE_MODE),
  async list(folder) {
    const names = await callFs<string[]>("list", folder, (done) => fs.readdir(folder, done));
    return names.toSorted((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
  },
  async exists(file) {
    try {
      await callFs("stat", file, (done) => fs.stat(file, done));
      return true;
    } catch (error) {
      if (error instanceof DiskError && (error.code === "ENOENT" || error.code === "ENOTDIR")) return false;
      throw error;
    }
  },
  async makeFolder(folder) {
    try {
      await callFs("create directory", folder, (done) =>
        fs.mkdir(folder, { recursive: true, mode: FOLDER_MODE }, done),
      );
    } catch (error) {
      throw await diagnoseMkdirFailure(folder, error);
    }
  },
  async rename(from, to) {
    await callFs("rename", from, (done) => fs.rename(from, to, done));
  },
  async remove(file) {
    await callFs("remove", file, (done) => fs.rm(file, { recursive: true, force: true }, done));
  },
  async syncFolder(folder) {
    const descriptor = await callFs<number>("open directory", folder, (done) => fs.open(folder, O_RDONLY, done));
    try {
      await callFs("sync directory", folder, (done) => fs.fsync(descriptor, done));
    } finally {
      await callFs("close directory", folder, (done) => fs.close(descriptor, done));
    }
  },
  lock: (file) => holdProcessLock(path.resolve(file)),
};

/** Creates files that every user may read, as LevelDB does. A member can then read one that root has written. */
export const readableFilesDisk: Disk = { ...nodeDisk, open: (file, mode) => openFile(file, mode, READABLE_FILE_MODE) };

async function openFile(file: string, mode: keyof typeof OPEN_FLAGS, permissions: number): Promise<DiskFile> {
  const descriptor = await callFs<number>("open", file, (done) => fs.open(file, OPEN_FLAGS[mode], permissions, done));
  return new NodeFile(file, descriptor);
}

/**
 * Finds the real reason why a folder could not be created, because Node's errors can be misleading. On a read-only
 * disk, Node reports a missing parent. For a symbolic link to an unmounted volume, it reports that the path is not a
 * directory.
 */
async function diagnoseMkdirFailure(folder: string, error: unknown): Promise<unknown> {
  const parent = path.dirname(folder);
  if (parent !== folder && !fs.existsSync(parent)) return diagnoseMkdirFailure(parent, error);
  const target = await fs.promises.readlink(folder).catch(() => undefined);
  if (target !== undefined)
    return new DiskError("create directory", folder, `it is a symbolic link to ${target}, which does not exist`);
  return callFs("create directory", folder, (done) => fs.mkdir(folder, { mode: FOLDER_MODE }, done)).then(
    () => error,
    (reason: unknown) => reason,
  );
}

/** An open file. Calls may overlap, so a caller that needs them in order must await each one. */
class NodeFile implements DiskFile {
  readonly path: string;
  readonly #descriptor: number;
  /** A second descriptor with O_DSYNC, which is opened at the first synced write. */
  #dsyncDescriptor: Promise<number | undefined> | undefined;

  constructor(file: string, descriptor: number) {
    this.path = file;
    this.#descriptor = descriptor;
  }

  async write(buffers: readonly Uint8Array[], position: number): Promise<void> {
    let remaining = buffers.filter((buffer) => buffer.length > 0);
    let offset = position;
    while (remaining.length > 0) {
      const batch = remaining.slice(0, MAX_BUFFERS_PER_CALL);
      const from = offset;
      const written = await callFs<number>("write", this.path, (done) =>
        fs.writev(this.#descriptor, batch, from, done),
      );
      remaining = skipBytes(remaining, written);
      offset += written;
    }
  }

  async writeSynced(bytes: Uint8Array, position: number): Promise<void> {
    const descriptor = await this.#getDsyncDescriptor();
    if (descriptor === undefined) return this.write([bytes], position).then(() => this.datasync());
    for (let offset = 0; offset < bytes.length;) {
      const from = offset;
      offset += await callFs<number>("write", this.path, (done) =>
        fs.write(descriptor, bytes, from, bytes.length - from, position + from, done),
      );
    }
  }

  #getDsyncDescriptor(): Promise<number | undefined> {
    return (this.#dsyncDescriptor ??= this.#openDsyncDescriptor());
  }

  /**
   * Opens the file again with O_DSYNC. It goes through the existing descriptor's entry in /proc, because the path may
   * refer to another file by now. Returns undefined on systems other than Linux, and if the open fails, for example
   * because /proc is unavailable or the process is out of descriptors.
   */
  async #openDsyncDescriptor(): Promise<number | undefined> {
    if (!HAS_SYNCED_WRITES) return undefined;
    const link = `/proc/self/fd/${String(this.#descriptor)}`;
    return callFs<number>("open", this.path, (done) => fs.open(link, O_WRONLY | O_DSYNC, done)).catch(() => undefined);
  }

  read(position: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    // The buffer does not come from Buffer's pool, because the caller may keep it. It need not be zeroed, because the
    // result covers only the bytes that were read.
    const buffer = into ?? Buffer.allocUnsafeSlow(length);
    return readInto(this.path, this.#descriptor, position, new Uint8Array(buffer.buffer, buffer.byteOffset, length));
  }

  async datasync(): Promise<void> {
    await callFs("fdatasync", this.path, (done) => fs.fdatasync(this.#descriptor, done));
  }

  async size(): Promise<number> {
    const stats = await callFs<fs.Stats>("stat", this.path, (done) => fs.fstat(this.#descriptor, done));
    return stats.size;
  }

  /**
   * Preallocates the file by writing zeros, because Node has no fallocate. This reserves the blocks, so later writes
   * need no metadata update.
   */
  async allocate(size: number): Promise<void> {
    const zeros = new Uint8Array(ZERO_STEP_BYTES);
    let steps = 0;
    for (let position = await this.size(); position < size; position += ZERO_STEP_BYTES) {
      await this.write([zeros.subarray(0, Math.min(ZERO_STEP_BYTES, size - position))], position);
      if (++steps % ZERO_STEPS_PER_SYNC === 0) await this.datasync();
    }
    await this.datasync();
  }

  /**
   * Allocates blocks for a hole in a sparse file by writing zeros. The hole remains if the disk is full or O_DSYNC is
   * unavailable.
   */
  async fillHole(position: number, length: number): Promise<void> {
    // Without O_DSYNC, the write would need an fdatasync. A failed fdatasync also affects earlier writes, so its error
    // could not be ignored as it is below.
    if ((await this.#getDsyncDescriptor()) === undefined) return;
    try {
      await this.writeSynced(new Uint8Array(length), position);
    } catch (error) {
      if (!(error instanceof DiskError && error.isFull)) throw error;
    }
  }

  async truncate(size: number): Promise<void> {
    await callFs("truncate", this.path, (done) => fs.ftruncate(this.#descriptor, size, done));
  }

  async close(): Promise<void> {
    for (const descriptor of [await this.#dsyncDescriptor, this.#descriptor])
      if (descriptor !== undefined) await callFs("close", this.path, (done) => fs.close(descriptor, done));
  }
}

/** Returns the unwritten remainder of the buffers after a write that may have been short. */
function skipBytes(buffers: readonly Uint8Array[], written: number): Uint8Array[] {
  let bytesToSkip = written;
  const remaining: Uint8Array[] = [];
  for (const buffer of buffers) {
    if (bytesToSkip >= buffer.length) bytesToSkip -= buffer.length;
    else {
      remaining.push(bytesToSkip === 0 ? buffer : buffer.subarray(bytesToSkip));
      bytesToSkip = 0;
    }
  }
  return remaining;
}

/**
 * Wraps a callback function of node:fs in a promise, and adds the path to its error. The callback functions are faster
 * than fs/promises.
 */
export function callFs<T = unknown>(
  operation: string,
  file: string,
  run: (done: (error: Error | null, result?: T) => void) => void,
): Promise<T> {
  return new Promise((resolve, reject) => {
    run((error, result) => {
      if (error) reject(new DiskError(operation, file, error));
      else resolve(result as T);
    });
  });
}

/** Fills `target` from a position in an open file. At the file's end, returns only the filled part. */
export async function readInto(
  filePath: string,
  descriptor: number,
  position: number,
  target: Uint8Array,
): Promise<Uint8Array> {
  for (let filled = 0; filled < target.length;) {
    const from = filled;
    const count = await callFs<number>("read", filePath, (done) =>
      fs.read(descriptor, target, from, target.length - from, position + from, done),
    );
    if (count === 0) return target.subarray(0, filled);
    filled += count;
  }
  return target;
}
