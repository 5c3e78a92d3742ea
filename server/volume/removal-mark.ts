import { join } from "node:path";
import { hexId, NO_NODE, type NodeId } from "../base/ids.ts";
import { messageOf } from "../base/message-of.ts";
import type { Clock, Timer } from "../ports/clock.ts";
import type { Disk } from "../ports/disk.ts";
import type { PastRemoval, RemovalDispute } from "../ports/log.ts";
import type { Logger } from "../ports/logger.ts";
import { readSmallFile, writeDurableFile } from "./durable-file.ts";

const MARK = "removed.json";
/** Beside the mark, which a person may delete. */
const REFUTED = "refuted.json";
/** A cluster that has led this member for so long has it as a member. */
const LED_MS = 60_000;

export interface RemovalMarkOptions {
  readonly disk: Disk;
  /** `DATADIR/member`: a restore, or an empty data dir, begins without the mark. */
  readonly memberFolder: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * What a member leaves in its data dir when others say that its cluster has gone on without it, from the moment when it has to ask itself
 * whether that is so. Its own log does not say it: after a blackout the members that have heard it might start first, be a majority of what
 * they remember, and go on with a second history under the same cluster id. What a start does that finds the mark is in
 * `consensus/election-hold`. Who was wrong is remembered too (`consensus/removal-claims`).
 */
export class RemovalMark {
  readonly #options: RemovalMarkOptions;
  readonly #path: string;
  #found: PastRemoval | undefined;
  #refuted: readonly NodeId[];
  /** There is a mark because of what was said to this process. */
  #isInDoubt = false;
  #left: Promise<void> | undefined;
  #led: Timer | undefined;
  /** One change of the files after the other. */
  #changes: Promise<void> = Promise.resolve();

  private constructor(
    options: RemovalMarkOptions,
    claimants: readonly NodeId[] | undefined,
    refuted: readonly NodeId[],
  ) {
    this.#options = options;
    this.#path = join(options.memberFolder, MARK);
    this.#found = claimants && { claimants, advice: this.advice };
    this.#refuted = refuted;
  }

  static async read(options: RemovalMarkOptions): Promise<RemovalMark> {
    const claimants = await readIds(options, MARK);
    return new RemovalMark(options, claimants, (await readIds(options, REFUTED)) ?? []);
  }

  /** What the last process has left; undefined: no mark, or one that counts no more. */
  get found(): PastRemoval | undefined {
    return this.#found;
  }

  /** Who has said it although the cluster worked with this member. */
  get refuted(): readonly NodeId[] {
    return this.#refuted;
  }

  /** Both ways on for whoever knows that the others are wrong, or gone. */
  get advice(): string {
    return (
      "if the cluster that continued without this member is permanently lost, or was created by mistake with " +
      "--force-new-cluster, stop its remaining members. Then either start this member with " +
      `--force-new-cluster, or delete ${this.#path} on each member that logs this message and restart those ` +
      "members"
    );
  }

  /** The member ends, whoever else says so meanwhile. Durable once it resolves. */
  leave(claimants: readonly NodeId[]): Promise<void> {
    this.#led?.cancel();
    this.#left ??= this.#changes.then(() => this.#write(MARK, claimants));
    return this.#left;
  }

  /** Nobody has decided yet whether the member ends, or it was decided that it does not. */
  dispute({ doubted, refuted }: RemovalDispute): void {
    if (this.#left) return;
    this.#change(async () => {
      if (String(refuted) !== String(this.#refuted)) await this.#write(REFUTED, refuted);
      this.#refuted = refuted;
      // The mark of an earlier process tells the same, and stays until a leader does.
      if (this.#found) return;
      if (doubted.length > 0) await this.#write(MARK, doubted);
      else if (this.#isInDoubt) await this.#remove(MARK);
      this.#isInDoubt = doubted.length > 0;
    });
  }

  /** There is another leader, or none. */
  onLeader(leader: NodeId): void {
    this.#led?.cancel();
    if (!this.#found || this.#left || leader === NO_NODE) return;
    this.#led = this.#options.clock.after(LED_MS, () => {
      this.#change(() => this.#removeFound());
    });
  }

  /** The data dir is another member's now, or a person has decided. */
  async forget(): Promise<void> {
    this.#change(async () => {
      await this.#removeFound();
      if (this.#refuted.length > 0) await this.#remove(REFUTED);
      this.#refuted = [];
    });
    await this.#changes;
  }

  async stop(): Promise<void> {
    this.#led?.cancel();
    await this.#changes;
  }

  /** If it fails, the next start knows what this one did, and asks once more. */
  #change(change: () => Promise<void>): void {
    this.#changes = this.#changes.then(change).catch((error: unknown) => {
      this.#options.logger.warn("failed to record the peers' reports of this member's removal", {
        error: messageOf(error),
      });
    });
  }

  async #removeFound(): Promise<void> {
    if (!this.#found) return;
    this.#found = undefined;
    await this.#remove(MARK);
  }

  #write(file: string, claimants: readonly NodeId[]): Promise<void> {
    const { disk, memberFolder } = this.#options;
    return writeDurableFile(disk, join(memberFolder, file), `${JSON.stringify({ claimants: claimants.map(hexId) })}\n`);
  }

  async #remove(file: string): Promise<void> {
    const { disk, memberFolder } = this.#options;
    await disk.remove(join(memberFolder, file));
    await disk.syncFolder(memberFolder);
  }
}

/** Undefined if there is no such file. In one that somebody has damaged is nobody. */
async function readIds(
  { disk, memberFolder }: RemovalMarkOptions,
  file: string,
): Promise<readonly NodeId[] | undefined> {
  const text = await readSmallFile(disk, join(memberFolder, file));
  if (text === undefined) return undefined;
  try {
    const { claimants } = JSON.parse(text) as { readonly claimants: readonly string[] };
    return claimants.map((id) => BigInt(`0x${id}`));
  } catch {
    return [];
  }
}
