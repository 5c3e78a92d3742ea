import { assert } from "../../lib/base/assert.ts";
import { dataFolder, type DataFolder } from "../../member/data-dir/data-folder.ts";
import type { OwnerFile } from "../../member/data-dir/permits/owner-file.ts";
import type { Permit } from "../../member/data-dir/permits/permit.ts";
import { ownerMember } from "../../member/data-dir/permits/permitted-member.ts";
import type { PermitRecipient } from "../../member/data-dir/permits/validate-permit.ts";
import { discardData, readVolume, writeOwnerFile } from "../../member/data-dir/permits/volume-files.ts";
import {
  adoptableOwner,
  decideVolumeAction,
  hasPreparedRestore,
  type VolumeContents,
} from "../../member/data-dir/permits/volume-verdict.ts";
import { finishReplacement, replaceData } from "../../member/data-dir/restore/replacement.ts";
import { makeDurableFolder } from "../../storage/disk/durable-folder.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import type { DiskLock } from "../../lib/ports/disk.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { lockFolder } from "../lifecycle/lock-folder.ts";
import type { Phase } from "../operator-endpoints/phase.ts";

/** The volume of an operator-managed member: its lock, its owner file, and what it is known to hold. */
export class MemberVolume {
  readonly folder: DataFolder;
  /** Kept in memory, so that a pod whose disk has stalled still reports it. A promotion replaces it. */
  contents: VolumeContents;
  readonly #recipient: PermitRecipient;
  readonly #logger: Logger;
  #lock: DiskLock | undefined;
  #endingHold: Promise<void> | undefined;

  private constructor(folder: DataFolder, contents: VolumeContents, recipient: PermitRecipient, logger: Logger) {
    this.folder = folder;
    this.contents = contents;
    this.#recipient = recipient;
    this.#logger = logger;
  }

  /** Locks and inspects the volume. Rejects if another process holds the lock. */
  static async open(dataDir: string, recipient: PermitRecipient, logger: Logger): Promise<MemberVolume> {
    const folder = dataFolder(dataDir, undefined);
    if (!(await nodeDisk.exists(folder.root))) await makeDurableFolder(nodeDisk, folder.root);
    // The lock is held until the process exits, so that no other process starts on this volume while this one waits.
    const lock = await lockFolder(folder.root, logger);
    if (await finishReplacement(nodeDisk, folder)) logger.info("finished an interrupted in-place restore");
    const volume = new MemberVolume(folder, await readVolume(nodeDisk, folder), recipient, logger);
    volume.#lock = lock;
    return volume;
  }

  /** Returns the phase that the contents call for: starting if they allow it without a new permit, or else waiting. */
  phase(): Phase {
    const verdict = decideVolumeAction(this.#recipient, this.contents);
    if (verdict.kind !== "wait") return { kind: "starting", owner: verdict.owner, message: "the member is starting" };
    const { owner } = this.contents;
    const member = owner.kind === "present" ? ownerMember(owner.content) : undefined;
    const formerClusterUid = adoptableOwner(this.#recipient, this.contents)?.permit.clusterUid;
    return { kind: "waiting", volume: verdict.volume, message: verdict.message, member, formerClusterUid };
  }

  /**
   * Builds the owner file for a permit. Unless a restore replaces the data, the file keeps the identity of the member
   * that previously ran on this volume, because the new member may still fail to start.
   */
  ownerFileForPermit(permit: Permit): OwnerFile {
    const { owner } = this.contents;
    if (permit.mode === "Adopt") {
      const previousOwner = adoptableOwner(this.#recipient, this.contents);
      assert(previousOwner, "an Adopt permit is rejected if the volume has no adoptable owner");
      return { ...previousOwner, permit: { ...previousOwner.permit, clusterUid: permit.clusterUid } };
    }
    const willReplaceData = hasPreparedRestore(this.#recipient, this.contents);
    if (owner.kind !== "present" || willReplaceData) return { state: "granted", permit };
    const { content } = owner;
    return { state: "granted", permit, before: content.state === "started" ? content.member : content.before };
  }

  /**
   * Replaces the member's data with the data that an in-place restore prepared. The old data is set aside if a member
   * may have served clients from it.
   */
  async replaceData(): Promise<void> {
    const { owner } = this.contents;
    const keepsFormer = owner.kind === "unreadable" || (owner.kind === "present" && owner.content.state === "started");
    await replaceData(nodeDisk, this.folder, { keepsFormer });
    this.contents = await readVolume(nodeDisk, this.folder);
    this.#logger.info("replaced the member's data with the restored data");
  }

  /** When the member refuses its clients, according to the owner file. */
  get hold(): Permit["holdsClients"] {
    const { owner } = this.contents;
    return owner.kind === "present" ? owner.content.permit.holdsClients : undefined;
  }

  /** Ends the hold for good. Concurrent calls share one write. */
  async endHold(): Promise<void> {
    const { owner } = this.contents;
    if (owner.kind !== "present" || this.hold === undefined) return;
    const permit = { ...owner.content.permit, holdsClients: undefined };
    await (this.#endingHold ??= this.writeOwner({ ...owner.content, permit }).finally(() => {
      this.#endingHold = undefined;
    }));
  }

  async writeOwner(owner: OwnerFile): Promise<void> {
    await writeOwnerFile(nodeDisk, this.folder, owner);
    this.contents = { ...this.contents, owner: { kind: "present", content: owner } };
    const { mode, podUid, issuedAt } = owner.permit;
    this.#logger.info("wrote the volume's owner file", {
      state: owner.state,
      mode,
      "pod-uid": podUid,
      "issued-at": issuedAt,
    });
  }

  async discardData(): Promise<void> {
    await discardData(nodeDisk, this.folder);
    this.contents = { ...this.contents, restored: { kind: "absent" }, data: "none" };
  }

  /** Records what a start has shown about the member's data. */
  recordData(data: VolumeContents["data"]): void {
    this.contents = { ...this.contents, data };
  }

  /** Releases the lock, unless that has been done. */
  async release(): Promise<void> {
    const lock = this.#lock;
    this.#lock = undefined;
    await lock?.release();
  }
}
