import { join } from "node:path";
import { hexId, NO_NODE, type NodeId } from "../../base/ids.ts";
import { messageOf } from "../../base/message-of.ts";
import type { Clock, Timer } from "../../ports/clock.ts";
import type { Disk } from "../../ports/disk.ts";
import type { PastRemoval, RemovalDispute } from "../../ports/log.ts";
import type { Logger } from "../../ports/logger.ts";
import { readSmallFile, writeDurableFile } from "../durable-file.ts";

const REMOVED_FILE = "removed.json";
/** A separate file, because an administrator may delete the removal marker. */
const REFUTED_FILE = "refuted.json";
/** A member that has had the same leader for this long is considered part of the cluster. */
const STABLE_LEADER_MS = 60_000;

export interface RemovalMarkerOptions {
  readonly disk: Disk;
  /** The path of `DATADIR/member`. A restored or emptied data directory therefore starts without the marker. */
  readonly memberFolder: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Persists peers' reports that the cluster has continued without this member, from the moment that the member has to
 * consider them.
 *
 * The member's own log does not contain its removal. After a power outage, such members could start first, form a
 * majority of the membership that they remember, and create a diverged history under the same cluster ID. A member that
 * starts with the marker is restricted by `ElectionHold`. Peers whose reports were wrong are stored too
 * (`RemovalReports`).
 */
export class RemovalMarker {
  readonly #options: RemovalMarkerOptions;
  readonly #path: string;
  #pastRemoval: PastRemoval | undefined;
  #refutedReporters: readonly NodeId[];
  /** Whether the marker file exists because of unconfirmed reports to this process. */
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
    this.#path = join(options.memberFolder, REMOVED_FILE);
    this.#pastRemoval = reporters && { reporters, advice: this.advice };
    this.#refutedReporters = refuted;
  }

  static async read(options: RemovalMarkerOptions): Promise<RemovalMarker> {
    const reporters = await readIds(options, REMOVED_FILE);
    return new RemovalMarker(options, reporters, (await readIds(options, REFUTED_FILE)) ?? []);
  }

  /** The report that the previous process left. Undefined if there was no marker file, or if it has been cleared. */
  get pastRemoval(): PastRemoval | undefined {
    return this.#pastRemoval;
  }

  /** The peers that reported a removal although the cluster kept working with this member. */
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
   * Records that the member exits as removed. Later reports do not change the file. It is durable once the promise
   * resolves.
   */
  recordRemoval(reporters: readonly NodeId[]): Promise<void> {
    this.#stableLeaderTimer?.cancel();
    this.#removalWrite ??= this.#pendingUpdates.then(() => this.#write(REMOVED_FILE, reporters));
    return this.#removalWrite;
  }

  /** Records reports that are still unconfirmed or have been refuted. */
  recordDispute({ unconfirmed, refuted }: RemovalDispute): void {
    if (this.#removalWrite) return;
    this.#enqueueUpdate(async () => {
      if (String(refuted) !== String(this.#refutedReporters)) await this.#write(REFUTED_FILE, refuted);
      this.#refutedReporters = refuted;
      // The marker file of an earlier process has the same meaning, and stays until there is a stable leader.
      if (this.#pastRemoval) return;
      if (unconfirmed.length > 0) await this.#write(REMOVED_FILE, unconfirmed);
      else if (this.#hasUnconfirmedReports) await this.#remove(REMOVED_FILE);
      this.#hasUnconfirmedReports = unconfirmed.length > 0;
    });
  }

  /**
   * Called when the leader changes or is lost. Clears the marker of an earlier process once a leader has been stable.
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
   * Queues an update of the files. A failure is only logged: the next start then has the same information as this one
   * had, and checks with its peers again.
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
