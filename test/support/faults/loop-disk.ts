import { mkdirSync } from "node:fs";
import { join } from "node:path";
import type { MachineChanges } from "./machine-changes.ts";

/** The image is sparse, so it takes only the space that is written. */
const SIZE = "2G";

/** An ext4 file system in a file. A test can freeze it, which blocks every write to it. */
export class LoopDisk {
  /**
   * A folder on the disk. It exists only while the disk is mounted, so `fsfreeze` can never reach the file system that
   * holds the mount point.
   */
  readonly folder: string;
  readonly #changes: MachineChanges;
  #isFrozen = false;

  private constructor(changes: MachineChanges, folder: string) {
    this.#changes = changes;
    this.folder = folder;
  }

  /** Creates the image beside the mount point, and mounts it. */
  static async mount(changes: MachineChanges, mountPoint: string): Promise<LoopDisk> {
    const image = `${mountPoint}.img`;
    const disk = new LoopDisk(changes, join(mountPoint, "data"));
    mkdirSync(mountPoint);
    await changes.run("mkfs.ext4", "-q", "-E", "lazy_journal_init=1", image, SIZE);
    changes.undoWith("umount", "--lazy", mountPoint);
    changes.undoWith("fsfreeze", "--unfreeze", disk.folder);
    await changes.run("mount", "-o", "loop,noinit_itable", image, mountPoint);
    mkdirSync(disk.folder, { mode: 0o700 });
    return disk;
  }

  async freeze(): Promise<void> {
    await this.#changes.run("fsfreeze", "--freeze", this.folder);
    this.#isFrozen = true;
  }

  /** Lets writes continue. It does nothing if the disk is not frozen. */
  async thaw(): Promise<void> {
    if (!this.#isFrozen) return;
    this.#isFrozen = false;
    await this.#changes.run("fsfreeze", "--unfreeze", this.folder);
  }
}
