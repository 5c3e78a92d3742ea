import { join } from "node:path";
import type { Index } from "../../../lib/base/ids.ts";
import { messageOf } from "../../../lib/base/message-of.ts";
import type { Disk } from "../../../lib/ports/disk.ts";
import type { Divergence } from "../../../lib/ports/log.ts";
import type { DataFolder } from "../data-folder.ts";
import { writeDurableFile } from "../../../storage/disk/durable-file.ts";
import type { RecoverOptions } from "../recovered.ts";

const FORMAT_VERSION = 1;

type MarkerOptions = Pick<RecoverOptions, "disk" | "folder" | "logger">;

/** Checks whether the member of a data directory has recorded a divergence. The file counts whatever it contains. */
export function hasDivergenceMarker(disk: Disk, folder: DataFolder): Promise<boolean> {
  return disk.exists(markerPath(folder));
}

/** The file `member/diverged.json`, which exists while a standby's member holds entries that its primary has lost. */
export class DivergenceMarker implements Divergence {
  readonly #options: MarkerOptions;
  #isFound: boolean;
  #isOnDisk: boolean;
  #commit: Index = 0;
  #updating: Promise<void> | undefined;

  constructor(options: MarkerOptions, isOnDisk: boolean) {
    this.#options = options;
    this.#isFound = isOnDisk;
    this.#isOnDisk = isOnDisk;
  }

  get isFound(): boolean {
    return this.#isFound;
  }

  record(commit: Index): void {
    this.#commit = commit;
    this.#set(true);
  }

  clear(): void {
    this.#set(false);
  }

  async stop(): Promise<void> {
    await this.#updating;
  }

  /** A member on a full disk must keep serving its data, so a failure is only logged. The next call tries again. */
  #set(isFound: boolean): void {
    this.#isFound = isFound;
    this.#updating ??= this.#update()
      .catch((error: unknown) =>
        this.#options.logger.warn("failed to record a divergence", { error: messageOf(error) }),
      )
      .finally(() => (this.#updating = undefined));
  }

  async #update(): Promise<void> {
    const { disk, folder } = this.#options;
    while (this.#isOnDisk !== this.#isFound) {
      if (this.#isOnDisk) {
        await disk.remove(markerPath(folder));
        await disk.syncFolder(folder.member);
      } else {
        const text = JSON.stringify({ format: FORMAT_VERSION, commit: this.#commit });
        await writeDurableFile(disk, markerPath(folder), `${text}\n`);
      }
      this.#isOnDisk = !this.#isOnDisk;
    }
  }
}

function markerPath({ member }: DataFolder): string {
  return join(member, "diverged.json");
}
