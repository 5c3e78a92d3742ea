import { fileSize } from "../disk/file-stats.ts";
import { HeldPath } from "../disk/held-path.ts";
import { nodeDisk } from "../disk/node-disk.ts";
import { fileNumbers, numberedPath } from "../backend/numbered-files.ts";

/**
 * Notices when LevelDB appends to a log that has been deleted or replaced. LevelDB does not expose its descriptor, so the
 * evidence is that no log in the folder has grown.
 */
export class LogWatch {
  readonly #folder: HeldPath;
  /** The log that has grown last. */
  #log: { readonly path: string; readonly sizeBytes: number } | undefined;

  constructor(folder: string) {
    this.#folder = new HeldPath(folder);
  }

  /**
   * Call it after a batch that is not empty. Returns false if the whole folder is lost, because its path then leads to
   * files that are not this database's, or to none.
   */
  async isLogLost(): Promise<boolean> {
    if (this.#log && (await this.#hasGrown(this.#log.path))) return false;
    if (await this.#folder.isLost()) return false;
    const { path } = this.#folder;
    const newest = fileNumbers(await nodeDisk.list(path), ".log").at(-1);
    return newest === undefined || !(await this.#hasGrown(numberedPath(path, newest, ".log")));
  }

  close(): void {
    this.#folder.close();
  }

  async #hasGrown(path: string): Promise<boolean> {
    const sizeBytes = await fileSize(path);
    if (sizeBytes <= (path === this.#log?.path ? this.#log.sizeBytes : 0)) return false;
    this.#log = { path, sizeBytes };
    return true;
  }
}
