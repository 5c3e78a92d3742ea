import { join } from "node:path";
import type { Disk } from "../../../server/ports/disk.ts";
import { makeDurableFolder } from "../../../server/data-dir/durable-folder.ts";
import type { RestoredMarker } from "../../types/restore/restored-marker.ts";
import { JobError } from "../job/job-error.ts";

/** What a member that has the volume has written into it. */
const OWNER_FILE = "owner.json";
const RESTORED_FILE = "restored.json";
/** There while a restore is under way: whatever else is in the volume then is this restore's and may go. */
const RESTORING_FILE = "restoring.json";
const SNAPSHOT_FILE = "restoring.db";
const MEMBER_FOLDER = "member";
/** What a restore leaves when it is killed before or after it has said that it is under way. */
const TEMPORARY_FILE_PATTERN = /^(member\.restoring|restoring\.)/;
/** Made by file systems. */
const IGNORED_ENTRIES = new Set(["lost+found"]);
const MAX_MARKER_BYTES = 64 * 1024;

/** What a volume is found to be. */
export type RestoreVolumeState =
  | { readonly kind: "Free" }
  | { readonly kind: "Owned" }
  | { readonly kind: "Restored"; readonly marker: RestoredMarker };

/** The volume that a restore fills, and the files by which it knows how far it came. */
export class RestoreVolume {
  readonly #disk: Disk;
  readonly #root: string;

  constructor(disk: Disk, root: string) {
    this.#disk = disk;
    this.#root = root;
  }

  /** Where the snapshot lies while the data are made of it: on the same volume, which has room for both. */
  static snapshotPath(root: string): string {
    return join(root, SNAPSHOT_FILE);
  }

  /**
   * Looks at it and changes nothing. A volume with anything in it that is neither a member's nor this restore's own is
   * refused with VolumeOccupied.
   */
  async inspect(clusterUid: string, key: string): Promise<RestoreVolumeState> {
    if (!(await this.#disk.exists(this.#root))) return { kind: "Free" };
    const names = (await this.#disk.list(this.#root)).filter((name) => !IGNORED_ENTRIES.has(name));
    if (names.includes(OWNER_FILE)) return { kind: "Owned" };
    if (names.includes(RESTORED_FILE)) return this.#inspectRestored(clusterUid, key, names.includes(MEMBER_FOLDER));
    if (names.includes(RESTORING_FILE)) return { kind: "Free" };
    const unexpected = names.filter((name) => !TEMPORARY_FILE_PATTERN.test(name));
    if (unexpected.length === 0) return { kind: "Free" };
    throw volumeOccupiedError(`${this.#root} contains ${unexpected.join(", ")}, which was not created by a restore`);
  }

  /** What the volume was filled with for that cluster; undefined if it was not. */
  async findMarker(clusterUid: string, key: string): Promise<RestoredMarker | undefined> {
    const isRestored =
      (await this.#disk.exists(join(this.#root, RESTORED_FILE))) &&
      (await this.#disk.exists(join(this.#root, MEMBER_FOLDER)));
    const marker = isRestored ? await this.#readMarker() : undefined;
    return marker?.clusterUid === clusterUid && marker.key === key ? marker : undefined;
  }

  /** From here on, what is in the volume is this restore's. What an earlier one left half done goes. */
  async begin(): Promise<void> {
    await makeDurableFolder(this.#disk, this.#root);
    await this.#writeAtomically(RESTORING_FILE, "{}\n");
    await this.#removePartialData();
  }

  /** The data are on disk: says what they are. */
  async finish(marker: RestoredMarker): Promise<void> {
    await this.#disk.remove(join(this.#root, SNAPSHOT_FILE));
    await this.#writeAtomically(RESTORED_FILE, `${JSON.stringify(marker, undefined, 2)}\n`);
    await this.#disk.remove(join(this.#root, RESTORING_FILE));
    await this.#disk.syncFolder(this.#root);
  }

  /** The volume is as it was before `begin`. */
  async rollBack(): Promise<void> {
    await this.#removePartialData();
    await this.#disk.remove(join(this.#root, RESTORED_FILE));
    await this.#disk.remove(join(this.#root, `${RESTORED_FILE}.new`));
    await this.#disk.syncFolder(this.#root);
    await this.#disk.remove(join(this.#root, RESTORING_FILE));
    await this.#disk.syncFolder(this.#root);
  }

  async #removePartialData(): Promise<void> {
    for (const name of await this.#disk.list(this.#root)) {
      const isRestoreFile = name === MEMBER_FOLDER || (name !== RESTORING_FILE && TEMPORARY_FILE_PATTERN.test(name));
      if (isRestoreFile) await this.#disk.remove(join(this.#root, name));
    }
  }

  async #inspectRestored(clusterUid: string, key: string, hasData: boolean): Promise<RestoreVolumeState> {
    const marker = await this.#readMarker();
    if (marker.clusterUid !== clusterUid || marker.key !== key) {
      throw volumeOccupiedError(`${this.#root} was restored from ${marker.backup} for cluster ${marker.clusterUid}`);
    }
    // Data that a member has never taken over and that are gone can be made again.
    return hasData ? { kind: "Restored", marker } : { kind: "Free" };
  }

  async #readMarker(): Promise<RestoredMarker> {
    const path = join(this.#root, RESTORED_FILE);
    const file = await this.#disk.open(path, "read");
    try {
      return JSON.parse(new TextDecoder().decode(await file.read(0, MAX_MARKER_BYTES))) as RestoredMarker;
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      throw volumeOccupiedError(`${path} cannot be read (${error.message})`);
    } finally {
      await file.close();
    }
  }

  async #writeAtomically(name: string, text: string): Promise<void> {
    const path = join(this.#root, name);
    await this.#disk.remove(`${path}.new`);
    const file = await this.#disk.open(`${path}.new`, "create");
    try {
      await file.write([new TextEncoder().encode(text)], 0);
      await file.datasync();
    } finally {
      await file.close();
    }
    await this.#disk.rename(`${path}.new`, path);
    await this.#disk.syncFolder(this.#root);
  }
}

function volumeOccupiedError(reason: string): JobError {
  return new JobError(
    "VolumeOccupied",
    `${reason}; nothing was changed. Restore into a new cluster, or delete the PVC`,
  );
}
