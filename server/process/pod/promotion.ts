import { basename, join } from "node:path";
import { recheckFindings } from "../../storage/backend/damaged-rows.ts";
import type { Store } from "../../storage/backend/store.ts";
import { hexId } from "../../lib/base/ids.ts";
import { messageOf } from "../../lib/base/message-of.ts";
import { dataFolder, type DataFolder } from "../../member/data-dir/data-folder.ts";
import { writeDurableFile } from "../../storage/disk/durable-file.ts";
import { isSameMember, ownerMember } from "../../member/data-dir/permits/permitted-member.ts";
import type { PermitRecipient } from "../../member/data-dir/permits/validate-permit.ts";
import { readVolume, RESTORED_FILE } from "../../member/data-dir/permits/volume-files.ts";
import {
  adoptableOwner,
  hasPreparedRestore,
  isRestored,
  type VolumeContents,
} from "../../member/data-dir/permits/volume-verdict.ts";
import { promoteMember, type PromotionStep } from "../../member/data-dir/restore/promote-member.ts";
import { newDataFolder, REPLACEMENT_FOLDERS } from "../../member/data-dir/restore/replacement.ts";
import type { RestoredMarker } from "../../member/data-dir/restore/restored-marker.ts";
import { cryptoRandom } from "../../lib/system/crypto-random.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import { cloneStore } from "../../storage/store/clone-store.ts";
import { openDiskStore } from "../../storage/store/open-store.ts";
import { damageOf } from "../../lib/ports/damage-error.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { VerificationFile } from "../../member/verification/verification-file.ts";
import type { Phase, PromotionReport } from "../operator-endpoints/phase.ts";
import type { PromotionRequest } from "../operator-endpoints/promotion-request.ts";

export interface PromotionOptions {
  readonly recipient: PermitRecipient;
  readonly logger: Logger;
  readonly onStep: (step: PromotionStep) => void;
}

/**
 * Makes the stopped member on a waiting pod's volume the only member of a new cluster. The result is a prepared in-place
 * restore, so the old data stays usable until a Restore permit replaces it.
 */
export class Promotion {
  readonly #options: PromotionOptions;
  readonly #folder: DataFolder;
  readonly #staging: string;
  readonly #onPrepared: (contents: VolumeContents) => void;
  #attempt: Exclude<PromotionReport, { state: "Prepared" }> | undefined;

  constructor(options: PromotionOptions, folder: DataFolder, onPrepared: (contents: VolumeContents) => void) {
    this.#options = options;
    this.#folder = folder;
    this.#staging = join(folder.root, REPLACEMENT_FOLDERS.promoting);
    this.#onPrepared = onPrepared;
  }

  get isRunning(): boolean {
    return this.#attempt?.state === "Running";
  }

  /** A promotion counts as prepared until its member starts, even if a crash came after the data was swapped. */
  report(phase: Phase, contents: VolumeContents): PromotionReport | undefined {
    if (phase.kind !== "waiting") return undefined;
    const isUnused = phase.volume === "Empty" || phase.volume === "Granted";
    const { promotedRevision: revision, lackedRevisions } = (isUnused ? this.#marker(contents) : undefined) ?? {};
    if (revision === undefined) return this.#attempt;
    return { state: "Prepared", revision, ...(lackedRevisions !== undefined && { lackedRevisions }) };
  }

  /** Begins the promotion, unless it is running or prepared. Returns the reason if the request is rejected. */
  request(request: PromotionRequest, phase: Phase, contents: VolumeContents): string | undefined {
    const { recipient, logger } = this.#options;
    const state = this.report(phase, contents)?.state;
    if (state === "Running" || state === "Prepared") return undefined;
    const owner = phase.kind === "waiting" ? adoptableOwner(recipient, contents) : undefined;
    if (!owner) return "only a pod that waits on the volume of its name from an earlier cluster can promote its member";
    const member = ownerMember(owner);
    if (!isSameMember(member, request.member))
      return `the volume holds member ${hexId(member.selfId)} of cluster ${hexId(member.clusterId)}`;
    this.#attempt = { state: "Running" };
    logger.info("promoting the volume's member", { "member-id": hexId(member.selfId) });
    this.#prepare(request).catch(async (error: unknown) => {
      // The next attempt or start removes what is left.
      await this.discard().catch(() => undefined);
      this.#attempt = { state: "Failed", error: describeFailure(error) };
      logger.error("failed to promote the volume's member", { error: this.#attempt.error });
    });
    return undefined;
  }

  /**
   * Removes a partial or prepared promotion. Call it before the old member starts: its next entry would make the
   * promotion out of date, and the links would keep its deleted files on the disk.
   */
  async discard(): Promise<void> {
    await nodeDisk.remove(this.#staging);
    const { preparedRestore } = await readVolume(nodeDisk, this.#folder);
    if (preparedRestore?.promotedRevision === undefined) return;
    // A crash must not leave the marker beside a part of the data.
    await nodeDisk.rename(newDataFolder(this.#folder.root), this.#staging);
    await nodeDisk.syncFolder(this.#folder.root);
    await nodeDisk.remove(this.#staging);
    this.#options.logger.info("removed a promotion that was withdrawn");
  }

  #marker(contents: VolumeContents): RestoredMarker | undefined {
    const { recipient } = this.#options;
    if (hasPreparedRestore(recipient, contents)) return contents.preparedRestore;
    return isRestored(recipient, contents) && contents.restored.kind === "present"
      ? contents.restored.content
      : undefined;
  }

  async #prepare(request: PromotionRequest): Promise<void> {
    const { logger, onStep } = this.#options;
    const { root } = this.#folder;
    await this.discard();
    const marker = await this.#build(request);
    await writeDurableFile(nodeDisk, join(this.#staging, RESTORED_FILE), `${JSON.stringify(marker, undefined, 2)}\n`);
    onStep("promotion-built");
    await nodeDisk.remove(newDataFolder(root));
    await nodeDisk.rename(this.#staging, newDataFolder(root));
    await nodeDisk.syncFolder(root);
    onStep("promotion-prepared");
    this.#onPrepared(await readVolume(nodeDisk, this.#folder));
    this.#attempt = undefined;
    logger.info("prepared the promotion", { revision: marker.promotedRevision });
  }

  async #build({ member, bumpRevision, seenRevision }: PromotionRequest): Promise<RestoredMarker> {
    const { recipient, onStep } = this.#options;
    const { clusterUid, podName, peerUrl } = recipient;
    const { revision: promotedRevision, lackedRevisions } = await promoteMember(
      { folder: this.#folder, member, seenRevision, onStep, cloneStore: (from, to) => this.#cloneIntact(from, to) },
      {
        disk: nodeDisk,
        openStore: openDiskStore,
        folder: dataFolder(this.#staging, undefined),
        hasSeparateWalFolder: false,
        cluster: { selfName: podName, token: clusterUid, members: [{ name: podName, peerUrls: [peerUrl] }] },
        bumpRevision,
        random: cryptoRandom,
      },
    );
    return {
      clusterUid,
      backup: `the promoted member ${hexId(member.selfId)}`,
      promotedRevision,
      ...(lackedRevisions > 0 && { lackedRevisions }),
    };
  }

  /** A promotion may read few records, so it also checks those that the member has found damaged. */
  async #cloneIntact(from: string, to: string): Promise<Store> {
    const { damage } = await new VerificationFile(this.#folder, from).read();
    const store = await cloneStore(from, to);
    try {
      await recheckFindings(store, damage);
      return store;
    } catch (error) {
      await store.close();
      throw error;
    }
  }
}

function describeFailure(error: unknown): string {
  if (isDiskFull(error)) return "the volume is full; nothing was changed. Expand the volume, or promote another member";
  const damage = damageOf(error);
  const cause = damage ? `the file ${basename(damage.file)} is damaged: ${damage.reason}` : messageOf(error);
  return `${cause}; nothing was changed. Promote another member, or restore a backup`;
}

function isDiskFull(error: unknown): boolean {
  return error instanceof Error && ((error instanceof DiskError && error.isFull) || isDiskFull(error.cause));
}
