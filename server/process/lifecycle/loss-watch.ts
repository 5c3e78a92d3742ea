import { dirname, join } from "node:path";
import type { DataFolder } from "../../member/data-dir/data-folder.ts";
import { HeldPath } from "../../storage/disk/held-path.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import { manifestPath } from "../../storage/leveldb/leveldb-manifest.ts";
import type { Node } from "../../member/assembly/node.ts";
import { ROUGHLY, type Clock } from "../../lib/ports/clock.ts";
import type { Damage } from "../../lib/ports/damage-error.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { parseSegmentNames } from "../../storage/wal/segment-name.ts";
import { AppendedFileWatch } from "../../member/verification/appended-file-watch.ts";
import { WalWatch } from "../../member/verification/wal-watch.ts";

const POLL_INTERVAL_MS = 200;
/** A check wakes several threads, so a member that writes nothing checks only once in this many polls. */
const POLLS_PER_IDLE_CHECK = 4;

const LOSS_MESSAGE =
  "this member has lost its files, so it acknowledges nothing more. Unless other members are healthy, run " +
  '"etcdctl snapshot save" before you stop it. Then put its files back, replace it, or restore that snapshot';

export interface LossWatchOptions {
  readonly folder: DataFolder;
  readonly node: Node;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly onLoss: (damage: Damage) => void;
}

/**
 * Halts a running member whose data directory, WAL or LevelDB manifest has been removed or replaced. Writes to its open
 * files would still succeed, and be lost at its exit. Those files may be the last copy of the data, so the process stays
 * up for a snapshot. The store itself replaces a lost value file or log.
 */
export class LossWatch {
  readonly #options: LossWatchOptions;
  readonly #folders: readonly HeldPath[];
  readonly #wal: WalWatch;
  readonly #files: readonly AppendedFileWatch[];
  #isLost = false;
  /** The number of the WAL's syncs when the last check began. */
  #checkedSyncs = 0;

  constructor(options: LossWatchOptions) {
    this.#options = options;
    const { folder, node } = options;
    this.#folders = [folder.member, folder.wal, dirname(node.replica.storeFolder)].map((path) => new HeldPath(path));
    this.#wal = new WalWatch(options.folder.wal);
    this.#files = [
      new AppendedFileWatch(() => newestSegment(folder.wal)),
      new AppendedFileWatch(() => currentManifest(node)),
    ];
    void this.#poll(0);
  }

  /** Takes over an error that would end the process, if the loss explains it. Returns false otherwise. */
  absorb(error: unknown): boolean {
    if (!(error instanceof DiskError)) return false;
    const lost = this.#options.node.isStopping ? undefined : this.#folders.find((folder) => folder.isLostNow());
    if (lost) this.#halt(lossOf(lost));
    if (this.#isLost) this.#options.logger.error("failed to use the lost files", { error: error.message });
    return this.#isLost;
  }

  async #poll(count: number): Promise<void> {
    const { node, clock } = this.#options;
    const syncs = node.stats.waits.wal.count;
    const hasWritten = syncs !== this.#checkedSyncs;
    if (hasWritten || count % POLLS_PER_IDLE_CHECK === 0) {
      this.#checkedSyncs = syncs;
      const loss = await this.#findLoss(hasWritten);
      if (loss) this.#halt(loss);
    }
    if (node.isStopping) for (const held of [...this.#folders, ...this.#files]) held.close();
    else clock.after(POLL_INTERVAL_MS, () => void this.#poll(count + 1), ROUGHLY);
  }

  async #findLoss(hasWritten: boolean): Promise<Damage | undefined> {
    for (const folder of this.#folders) if (await folder.isLost()) return lossOf(folder);
    for (const file of this.#files) {
      const loss = await file.findLoss(hasWritten);
      if (loss) return loss;
    }
    // The verification reports a folder that cannot be listed.
    return this.#wal.findLostTail().catch(() => undefined);
  }

  #halt(loss: Damage): void {
    const { node, logger, onLoss } = this.#options;
    // A pod moves the files of a member that it has stopped.
    if (node.isStopping) return;
    this.#isLost = true;
    node.halt();
    logger.error(LOSS_MESSAGE, { file: loss.file, reason: loss.reason });
    onLoss(loss);
  }
}

async function newestSegment(folder: string): Promise<string | undefined> {
  const newest = parseSegmentNames(await nodeDisk.list(folder)).at(-1);
  return newest && join(folder, newest.file);
}

async function currentManifest({ replica }: Node): Promise<string | undefined> {
  const { storeFolder } = replica;
  return manifestPath(storeFolder).catch((error: unknown) => {
    // The files of a store that a snapshot has replaced are deleted on purpose.
    if (replica.storeFolder === storeFolder) throw error;
    return undefined;
  });
}

function lossOf({ path }: HeldPath): Damage {
  return { file: path, reason: "the directory was removed or replaced" };
}
