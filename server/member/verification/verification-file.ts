import { renameSync, rmSync, writeFileSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { VERIFIED_PARTS, type VerifyPosition } from "../../storage/backend/verification.ts";
import type { DataFolder } from "../data-dir/data-folder.ts";
import { replaceFile } from "../../storage/disk/durable-file.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import type { Damage } from "../../lib/ports/damage-error.ts";

const FORMAT_VERSION = 1;

/** What the next process needs to know about the verification of a store. */
export interface SavedVerification {
  readonly position?: VerifyPosition | undefined;
  readonly damage: readonly Damage[];
  /** Whether damage made the last process exit soon after its start. Another start would probably end the same way. */
  readonly hasFailedAtStart?: boolean;
}

/**
 * The file `member/verification.json`. Its loss costs only a repeated pass, so it is not synced, a failed write is
 * ignored, and a file that is unreadable or belongs to another store counts as empty.
 */
export class VerificationFile {
  readonly #path: string;
  readonly #store: string;

  constructor(folder: DataFolder, storeFolder: string) {
    this.#path = join(folder.member, "verification.json");
    this.#store = basename(storeFolder);
  }

  async read(): Promise<SavedVerification> {
    try {
      const { format, store, position, damage, hasFailedAtStart } = JSON.parse(
        await readFile(this.#path, "utf8"),
      ) as SavedVerification & { readonly format: unknown; readonly store: unknown };
      if (format !== FORMAT_VERSION || store !== this.#store) return { damage: [] };
      const isValid = position && VERIFIED_PARTS.includes(position.part) && Number.isSafeInteger(position.at);
      return {
        position: isValid === true ? position : undefined,
        damage: damage.filter(({ file, reason }) => typeof file === "string" && typeof reason === "string"),
        hasFailedAtStart: hasFailedAtStart === true,
      };
    } catch {
      return { damage: [] };
    }
  }

  async write(saved: SavedVerification): Promise<void> {
    await replaceFile(nodeDisk, this.#path, (path) => writeFile(path, this.#format(saved))).catch(() => undefined);
  }

  /** Writes the file on the event loop, because the process is about to exit. */
  writeBeforeExit(saved: SavedVerification): void {
    try {
      // The thread pool may still run the rename of an earlier write, which would replace this one.
      rmSync(`${this.#path}.new`, { force: true });
      writeFileSync(`${this.#path}.exit`, this.#format(saved));
      renameSync(`${this.#path}.exit`, this.#path);
    } catch {
      // The last log line reports the damage too.
    }
  }

  #format(saved: SavedVerification): string {
    return `${JSON.stringify({ format: FORMAT_VERSION, store: this.#store, ...saved })}\n`;
  }
}
