/** The number of further polls in which a changed file must stay the same. */
const STABLE_POLLS = 1;
/** The same number for a file that may be half-written. A slow disk or network can stall a save for seconds. */
const TRUNCATED_STABLE_POLLS = 10;

/** What one poll has learned about a file. */
export interface FileState {
  /** A string that changes whenever the file does. */
  readonly version: string;
  /** These are undefined if the file cannot be examined. */
  readonly inode?: bigint;
  readonly sizeBytes?: number;
}

/** Decides when a changed file has stayed the same for long enough to be read. */
export class FileStability {
  #accepted: FileState;
  #seenVersion: string;
  #stablePolls = 0;

  constructor(accepted: FileState) {
    this.#accepted = accepted;
    this.#seenVersion = accepted.version;
  }

  /** Records the state in which the file was read and found valid. */
  accept(state: FileState): void {
    this.#accepted = state;
  }

  /** Records a poll, and returns whether the file is stable. */
  poll({ version, inode, sizeBytes = Infinity }: FileState): boolean {
    this.#stablePolls = version === this.#seenVersion ? this.#stablePolls + 1 : 0;
    this.#seenVersion = version;
    // An editor truncates the file or creates an empty one, and then writes. A rename brings a complete file.
    const hasShrunkInPlace = inode === this.#accepted.inode && sizeBytes < (this.#accepted.sizeBytes ?? 0);
    return this.#stablePolls >= (sizeBytes === 0 || hasShrunkInPlace ? TRUNCATED_STABLE_POLLS : STABLE_POLLS);
  }
}
