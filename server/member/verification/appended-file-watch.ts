import { HeldPath } from "../../storage/disk/held-path.ts";
import { damageOf, type Damage } from "../../lib/ports/damage-error.ts";

/** Notices when a file that the member appends to is removed or replaced. The member may move on to another file. */
export class AppendedFileWatch {
  readonly #findPath: () => Promise<string | undefined>;
  #held: HeldPath | undefined;

  /** `findPath` returns the file that is in use now. It throws a DamageError if that file is missing. */
  constructor(findPath: () => Promise<string | undefined>) {
    this.#findPath = findPath;
  }

  /** Never rejects. `hasWritten` tells whether the member may have moved on and left the last file in place. */
  async findLoss(hasWritten: boolean): Promise<Damage | undefined> {
    // In this order, a file that the member itself has deleted is no longer the one in use.
    const isLost = (await this.#held?.isLost()) === true;
    if (this.#held && !isLost && !hasWritten) return undefined;
    try {
      const path = await this.#findPath();
      if (path === undefined) return undefined;
      if (path === this.#held?.path) return isLost ? { file: path, reason: "the file was replaced" } : undefined;
      this.close();
      this.#held = new HeldPath(path);
      return undefined;
    } catch (error) {
      // The verification reports any other failure.
      return isLost ? damageOf(error) : undefined;
    }
  }

  close(): void {
    this.#held?.close();
    this.#held = undefined;
  }
}
