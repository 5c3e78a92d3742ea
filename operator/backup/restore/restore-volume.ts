import { join } from "node:path";
import { writeDurableFile } from "../../../server/storage/disk/durable-file.ts";
import type { Disk } from "../../../server/lib/ports/disk.ts";
import { makeDurableFolder } from "../../../server/storage/disk/durable-folder.ts";
import type { RestoredMarker } from "../../types/restore/restored-marker.ts";
import { JobError } from "../job/job-error.ts";

/** The file that a member writes when it takes ownership of the volume. */
const OWNER_FILE = "owner.json";
const RESTORED_FILE = "restored.json";
/**
 * The marker file that exists while a restore is in progress. Everything else in the volume then belongs to that
 * restore and may be deleted.
 */
const RESTORING_FILE = "restoring.json";
const SNAPSHOT_FILE = "restoring.db";
const MEMBER_FOLDER = "member";
/** Matches the files that a restore leaves if it is killed, whether before or after it has written `RESTORING_FILE`. */
const TEMPORARY_FILE_PATTERN = /^(member\.restoring|restoring\.)/;
/** Entries that file systems create. */
const IGNORED_ENTRIES = new Set(["lost+found"]);
const MAX_MARKER_BYTES = 64 * 1024;

/** The state of a volume before a restore. */
export type RestoreVolumeState =
  | { readonly kind: "Free" }
  | { readonly kind: "Owned" }
  | { readonly kind: "Restored"; readonly marker: RestoredMarker };

/** The target volume of a restore. It manages the marker files that record the restore's progress. */
export class RestoreVolume {
  readonly #disk: Disk;
  readonly #root: string;

  constructor(disk: Disk, root: string) {
    this.#disk = disk;
    this.#root = root;
  }

  /**
   * Returns the path of the snapshot while it is being restored. It is on the same volume, which has space for both the
   * snapshot and the restored data.
   */
  static snapshotPath(root: string): string {
    return join(root, SNAPSHOT_FILE);
  }

  /**
   * Returns the volume's state without changing it. Throws `VolumeOccupied` if the volume holds anything that belongs
   * neither to a member nor to this restore.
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

  /** Returns the marker if the volume was restored from `key` for this cluster, and undefined otherwise. */
  async findMarker(clusterUid: string, key: string): Promise<RestoredMarker | undefined> {
    const isRestored =
      (await this.#disk.exists(join(this.#root, RESTORED_FILE))) &&
      (await this.#disk.exists(join(this.#root, MEMBER_FOLDER)));
    const marker = isRestored ? await this.#readMarker() : undefined;
    return marker?.clusterUid === clusterUid && marker.key === key ? marker : undefined;
  }

  /** Marks the volume's contents as belonging to this restore, and removes the partial data of an earlier restore. */
  async begin(): Promise<void> {
    await makeDurableFolder(this.#disk, this.#root);
    await writeDurableFile(this.#disk, join(this.#root, RESTORING_FILE), "{}\n");
    await this.#removePartialData();
  }

  /** Writes the marker that describes the restored data. Call it once the data is on disk. */
  async finish(marker: RestoredMarker): Promise<void> {
    await this.#disk.remove(join(this.#root, SNAPSHOT_FILE));
    await writeDurableFile(this.#disk, join(this.#root, RESTORED_FILE), `${JSON.stringify(marker, undefined, 2)}\n`);
    await this.#disk.remove(join(this.#root, RESTORING_FILE));
    await this.#disk.syncFolder(this.#root);
  }

  /** Returns the volume to its state before `begin`. */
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
    // If the data is missing and no member ever took ownership of it, it can be restored again.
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
}

function volumeOccupiedError(reason: string): JobError {
  return new JobError(
    "VolumeOccupied",
    `${reason}; nothing was changed. Restore into a new cluster, or delete the PVC`,
  );
}
