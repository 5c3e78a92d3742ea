import { COMPATIBILITIES } from "#/server/lib/base/compatibility.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { recover } from "#/server/member/data-dir/recover.ts";
import { DiskError } from "#/server/lib/ports/disk-error.ts";
import { SimulatedStores } from "#/test/simulation/server/member/simulated-stores.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";
import { MACHINE_OPTIONS } from "#/test/support/storage/test-machine.ts";
import { watchOrder } from "./watch-order.ts";

const SEGMENT_BYTES = 4096;
const DISK_CALLS = ["list", "exists", "makeFolder", "rename", "remove", "syncFolder"];
const FILE_CALLS = ["write", "writeSynced", "fillHole", "read", "datasync", "size"];

/** The message of the failure that `AuditedHost.failsAt` causes. */
export const FAILURE = "injected failure";

/** A simulated host that records the calls to its disk and its stores, and what they leave open. */
export class AuditedHost {
  /** Each call so far, as "OPERATION PATH". */
  calls = [];
  /** The number of the call that fails. */
  failsAt = Infinity;
  /** The number of calls before the clean-up, which is not made to fail. */
  callsBeforeCleanUp = Infinity;
  warnings = [];
  #held = new Set();
  #watched = { hook: undefined };
  /** Lists the changes that overlapped another call, as `watchOrder` does. */
  unordered = watchOrder(this.#watched);
  disk;
  folder;
  stores;

  constructor({
    disk = new SimulatedDisk(),
    folder = dataFolder("/data", "/wal"),
    stores = new SimulatedStores(),
  } = {}) {
    [this.disk, this.folder, this.stores] = [disk, folder, stores];
  }

  /** Returns an independent copy of the data, with an empty record. */
  copy() {
    return new AuditedHost({ disk: this.disk.copy(), folder: this.folder, stores: this.stores.copy() });
  }

  /** Lists the files, stores and locks that are open. */
  held() {
    return Array.from(this.#held, ({ name }) => name);
  }

  /** Returns options that suit any operation on the data directory. */
  options(fields = {}) {
    const disk = this.#auditedDisk();
    const warn = (message) => void this.warnings.push(message);
    return {
      disk,
      folder: this.folder,
      lock: disk.lock,
      openStore: (path) => this.#openStore(path),
      walSegmentBytes: SEGMENT_BYTES,
      machine: MACHINE_OPTIONS,
      cluster: { selfName: "m", token: "t", members: [{ name: "m", peerUrls: ["http://m:2380"] }] },
      clusterState: "new",
      calls: {},
      compatibility: COMPATIBILITIES["3.6"],
      freeBytes: async () => Infinity,
      random: seededRandom(1),
      logger: { debug: () => {}, info: () => {}, warn, error: warn },
      onProgress: () => {},
      ...fields,
    };
  }

  /** Starts the member, and stops it after `use`. */
  async start(fields = {}, use = async (_member) => {}) {
    const member = await recover(this.options(fields));
    await use(member);
    this.beginCleanUp();
    await member.wal.close();
    await member.replica.store.close();
    await member.lock.release();
    return member;
  }

  beginCleanUp() {
    this.callsBeforeCleanUp = this.calls.length;
  }

  /** Lists the paths that a power failure would change now. */
  async unsynced() {
    const [now, after] = [await contents(this.disk), await contents(this.disk.copy().cutPower())];
    return [...new Set([...now.keys(), ...after.keys()])].filter((path) => now.get(path) !== after.get(path));
  }

  async #call(operation, path) {
    const number = this.calls.push(`${operation} ${path}`) - 1;
    // The calls before a failure are the same as in a run without one, so they need not be slow.
    if (number >= this.failsAt || this.failsAt === Infinity) await this.#watched.hook(operation, path);
    if (number === this.failsAt) throw new DiskError(operation, path, new Error(FAILURE));
  }

  /** Returns the function that ends the hold. As with a file descriptor, it does so even if it fails. */
  #hold(name, end) {
    const hold = { name };
    this.#held.add(hold);
    return () => end().finally(() => this.#held.delete(hold));
  }

  #audited(target, operations, path?) {
    const call = (operation, parameters) =>
      this.#call(operation, path ?? parameters[0]).then(() => target[operation](...parameters));
    return Object.fromEntries(operations.map((name) => [name, (...parameters) => call(name, parameters)]));
  }

  #auditedDisk() {
    return {
      ...this.#audited(this.disk, DISK_CALLS),
      open: async (path, mode) => {
        await this.#call("open", path);
        const file = await this.disk.open(path, mode);
        // A restore's segment would take 64 MB of memory.
        const truncate = async (size) => file.truncate(Math.min(size, Math.max(await file.size(), SEGMENT_BYTES)));
        return {
          path,
          ...this.#audited(file, FILE_CALLS, path),
          ...this.#audited({ truncate, allocate: truncate }, ["truncate", "allocate"], path),
          close: this.#hold(`file ${path}`, () => this.#call("close", path)),
        };
      },
      lock: async (path) => {
        await this.#call("lock", path);
        return { release: this.#hold(`lock ${path}`, () => this.#watched.hook("release", path)) };
      },
    };
  }

  async #openStore(path) {
    await this.#call("openStore", path);
    const beforeIo = async (operation) => {
      if (operation === "write") await this.#call("writeStore", path);
    };
    const store = await this.stores.open(this.disk, { beforeIo }, path, { doesSyncLie: false });
    return Object.assign(store, { close: this.#hold(`store ${path}`, () => this.#call("closeStore", path)) });
  }
}

/** Returns the content of each file and folder by its path. */
export async function contents(disk, folder = "", found = new Map()) {
  const files = disk.fileSizes(folder);
  for (const name of await disk.list(folder)) {
    const path = `${folder}/${name}`;
    const bytes = files.has(path) ? await (await disk.open(path, "read")).read(0, files.get(path)) : undefined;
    found.set(path, bytes ? Buffer.from(bytes).toString("latin1") : "a folder");
    if (!bytes) await contents(disk, path, found);
  }
  return found;
}
