import { join } from "node:path";
import { hexId, NO_NODE, type NodeId } from "../../base/ids.ts";
import { messageOf } from "../../base/message-of.ts";
import type { Clock, Timer } from "../../ports/clock.ts";
import type { Disk } from "../../ports/disk.ts";
import type { PastRemoval, RemovalDispute } from "../../ports/log.ts";
import type { Logger } from "../../ports/logger.ts";
import { readSmallFile, writeDurableFile } from "../durable-file.ts";

const REMOVED_FILE = "removed.json";
/** Beside the mark, which a person may delete. */
const REFUTED_FILE = "refuted.json";
/** A cluster that has led this member for so long has it as a member. */
const STABLE_LEADER_MS = 60_000;

export interface RemovalMarkerOptions {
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
 * `consensus/safeguards/election-hold`. Who was wrong is remembered too (`consensus/safeguards/removal-reports`).
 */
export class RemovalMarker {
  readonly #options: RemovalMarkerOptions;
  readonly #path: string;
  #pastRemoval: PastRemoval | undefined;
  #refuted: readonly NodeId[];
  /** There is a mark because of what was said to this process. */
  #hasUnconfirmedReports = false;
  #removalWrite: Promise<void> | undefined;
  #stableLeaderTimer: Timer | undefined;
  /** One change of the files after the other. */
  #pendingUpdates: Promise<void> = Promise.resolve();

  private constructor(
    options: RemovalMarkerOptions,
    reporters: readonly NodeId[] | undefined,
    refuted: readonly NodeId[],
  ) {
    this.#options = options;
    this.#path = join(options.memberFolder, REMOVED_FILE);
    this.#pastRemoval = reporters && { reporters, advice: this.advice };
    this.#refuted = refuted;
  }

  static async read(options: RemovalMarkerOptions): Promise<RemovalMarker> {
    const reporters = await readIds(options, REMOVED_FILE);
    return new RemovalMarker(options, reporters, (await readIds(options, REFUTED_FILE)) ?? []);
  }

  /** What the last process has left; undefined: no mark, or one that counts no more. */
  get pastRemoval(): PastRemoval | undefined {
    return this.#pastRemoval;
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
  recordRemoval(reporters: readonly NodeId[]): Promise<void> {
    this.#stableLeaderTimer?.cancel();
    this.#removalWrite ??= this.#pendingUpdates.then(() => this.#write(REMOVED_FILE, reporters));
    return this.#removalWrite;
  }

  /** Nobody has decided yet whether the member ends, or it was decided that it does not. */
  recordDispute({ unconfirmed, refuted }: RemovalDispute): void {
    if (this.#removalWrite) return;
    this.#enqueueUpdate(async () => {
      if (String(refuted) !== String(this.#refuted)) await this.#write(REFUTED_FILE, refuted);
      this.#refuted = refuted;
      // The mark of an earlier process tells the same, and stays until a leader does.
      if (this.#pastRemoval) return;
      if (unconfirmed.length > 0) await this.#write(REMOVED_FILE, unconfirmed);
      else if (this.#hasUnconfirmedReports) await this.#remove(REMOVED_FILE);
      this.#hasUnconfirmedReports = unconfirmed.length > 0;
    });
  }

  /** There is another leader, or none. */
  onLeader(leader: NodeId): void {
    this.#stableLeaderTimer?.cancel();
    if (!this.#pastRemoval || this.#removalWrite || leader === NO_NODE) return;
    this.#stableLeaderTimer = this.#options.clock.after(STABLE_LEADER_MS, () => {
      this.#enqueueUpdate(() => this.#clearPastRemoval());
    });
  }

  /** The data dir is another member's now, or a person has decided. */
  async clear(): Promise<void> {
    this.#enqueueUpdate(async () => {
      await this.#clearPastRemoval();
      if (this.#refuted.length > 0) await this.#remove(REFUTED_FILE);
      this.#refuted = [];
    });
    await this.#pendingUpdates;
  }

  async stop(): Promise<void> {
    this.#stableLeaderTimer?.cancel();
    await this.#pendingUpdates;
  }

  /** If it fails, the next start knows what this one did, and asks once more. */
  #enqueueUpdate(update: () => Promise<void>): void {
    this.#pendingUpdates = this.#pendingUpdates.then(update).catch((error: unknown) => {
      this.#options.logger.warn("failed to record the peers' reports of this member's removal", {
        error: messageOf(error),
      });
    });
  }

  async #clearPastRemoval(): Promise<void> {
    if (!this.#pastRemoval) return;
    this.#pastRemoval = undefined;
    await this.#remove(REMOVED_FILE);
  }

  #write(file: string, reporters: readonly NodeId[]): Promise<void> {
    const { disk, memberFolder } = this.#options;
    return writeDurableFile(disk, join(memberFolder, file), `${JSON.stringify({ claimants: reporters.map(hexId) })}\n`);
  }

  async #remove(file: string): Promise<void> {
    const { disk, memberFolder } = this.#options;
    await disk.remove(join(memberFolder, file));
    await disk.syncFolder(memberFolder);
  }
}

/** Undefined if there is no such file. In one that somebody has damaged is nobody. */
async function readIds(
  { disk, memberFolder }: RemovalMarkerOptions,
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
