import { join } from "node:path";
import { hexId, NO_NODE, type NodeId } from "../../../lib/base/ids.ts";
import { messageOf } from "../../../lib/base/message-of.ts";
import type { Clock, Timer } from "../../../lib/ports/clock.ts";
import type { Disk } from "../../../lib/ports/disk.ts";
import type { PastRemoval, RemovalDispute } from "../../../lib/ports/log.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import { readSmallFile, writeDurableFile } from "../../../storage/disk/durable-file.ts";

const REMOVED_FILE = "removed.json";
/**
 * The file that lists the peers whose removal reports proved wrong. It is separate because an administrator may delete
 * the removal marker.
 */
const REFUTED_FILE = "refuted.json";
/** A member that has had the same leader for this long is considered part of the cluster. */
const STABLE_LEADER_MS = 60_000;

/** Returns the path of the marker file in `DATADIR/member`. */
export function removalMarkerPath(memberFolder: string): string {
  return join(memberFolder, REMOVED_FILE);
}

export interface RemovalMarkerOptions {
  readonly disk: Disk;
  /** The path of `DATADIR/member`. A restored or emptied data directory therefore starts without the marker. */
  readonly memberFolder: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Persists reports from peers that this member was removed from the cluster. A marker file is written when the removal
 * is confirmed, and also for unconfirmed reports that arrive before this process has had a leader.
 *
 * A removed member's own log may not contain its removal. After a power outage, several such members could start first,
 * form a majority of their outdated membership, and create a diverged history under the same cluster ID. To prevent
 * that, `ElectionHold` restricts elections on a member that starts with the marker file. The peers whose reports proved
 * wrong are stored too (see `RemovalReports`).
 */
export class RemovalMarker {
  readonly #options: RemovalMarkerOptions;
  readonly #path: string;
  #pastRemoval: PastRemoval | undefined;
  #refutedReporters: readonly NodeId[];
  /** Whether this process has written the marker file because of reports that are still unconfirmed. */
  #hasUnconfirmedReports = false;
  #removalWrite: Promise<void> | undefined;
  #stableLeaderTimer: Timer | undefined;
  /** Serializes the updates of the files. */
  #pendingUpdates: Promise<void> = Promise.resolve();

  private constructor(
    options: RemovalMarkerOptions,
    reporters: readonly NodeId[] | undefined,
    refuted: readonly NodeId[],
  ) {
    this.#options = options;
    this.#path = removalMarkerPath(options.memberFolder);
    this.#pastRemoval = reporters && { reporters, advice: this.advice };
    this.#refutedReporters = refuted;
  }

  static async read(options: RemovalMarkerOptions): Promise<RemovalMarker> {
    const reporters = await readIds(options, REMOVED_FILE);
    return new RemovalMarker(options, reporters, (await readIds(options, REFUTED_FILE)) ?? []);
  }

  /**
   * The removal reports that an earlier process recorded. Undefined if there was no marker file, or if it has been
   * cleared.
   */
  get pastRemoval(): PastRemoval | undefined {
    return this.#pastRemoval;
  }

  /** The peers whose removal reports proved wrong, because the cluster kept working with this member. */
  get refuted(): readonly NodeId[] {
    return this.#refutedReporters;
  }

  /** The two remedies for an administrator who knows that the reporting peers are wrong or permanently lost. */
  get advice(): string {
    return (
      "if the cluster that continued without this member is permanently lost, or was created by mistake with " +
      "--force-new-cluster, stop its remaining members. Then either start this member with " +
      `--force-new-cluster, or delete ${this.#path} on each member that logs this message and restart those ` +
      "members"
    );
  }

  /**
   * Records that this member is exiting because it was removed. Later reports do not change the file. The record is
   * durable once the promise resolves.
   */
  recordRemoval(reporters: readonly NodeId[]): Promise<void> {
    this.#stableLeaderTimer?.cancel();
    this.#removalWrite ??= this.#pendingUpdates.then(() => this.#write(REMOVED_FILE, reporters));
    return this.#removalWrite;
  }

  /** Records the peers whose removal reports are still unconfirmed, and those whose reports proved wrong. */
  recordDispute({ unconfirmed, refuted }: RemovalDispute): void {
    if (this.#removalWrite) return;
    this.#enqueueUpdate(async () => {
      if (String(refuted) !== String(this.#refutedReporters)) await this.#write(REFUTED_FILE, refuted);
      this.#refutedReporters = refuted;
      // Do not overwrite or remove a marker file from an earlier process. It has the same effect at the next start, and
      // must stay until there is a stable leader.
      if (this.#pastRemoval) return;
      if (unconfirmed.length > 0) await this.#write(REMOVED_FILE, unconfirmed);
      else if (this.#hasUnconfirmedReports) await this.#remove(REMOVED_FILE);
      this.#hasUnconfirmedReports = unconfirmed.length > 0;
    });
  }

  /**
   * Handles a change or loss of the leader. A marker file from an earlier process is cleared once this member has had
   * the same leader for `STABLE_LEADER_MS`.
   */
  onLeader(leader: NodeId): void {
    this.#stableLeaderTimer?.cancel();
    if (!this.#pastRemoval || this.#removalWrite || leader === NO_NODE) return;
    this.#stableLeaderTimer = this.#options.clock.after(STABLE_LEADER_MS, () => {
      this.#enqueueUpdate(() => this.#clearPastRemoval());
    });
  }

  /**
   * Clears the saved reports, because the data directory holds a new member or an administrator has overridden them.
   */
  async clear(): Promise<void> {
    this.#enqueueUpdate(async () => {
      await this.#clearPastRemoval();
      if (this.#refutedReporters.length > 0) await this.#remove(REFUTED_FILE);
      this.#refutedReporters = [];
    });
    await this.#pendingUpdates;
  }

  async stop(): Promise<void> {
    this.#stableLeaderTimer?.cancel();
    await this.#pendingUpdates;
  }

  /**
   * Queues an update of the files. A failure is only logged, because the next start then finds the files unchanged and
   * checks with its peers again.
   */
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

/**
 * Reads the peer IDs that a file lists under `claimants`. Returns undefined if the file does not exist, and an empty
 * list if it is damaged.
 */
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
