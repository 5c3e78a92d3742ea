import { dirname } from "node:path";
import type { DataFolder } from "../data-dir/data-folder.ts";
import { HeldFolder } from "../host/disk/held-folder.ts";
import type { Node } from "../node/node.ts";
import { ROUGHLY, type Clock } from "../ports/clock.ts";
import type { Damage } from "../ports/damage-error.ts";
import { DiskError } from "../ports/disk-error.ts";
import type { Logger } from "../ports/logger.ts";
import { WalWatch } from "./verification/wal-watch.ts";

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
 * Halts a running member whose data directory or WAL has been removed or replaced. Writes to its open files would still
 * succeed, and be lost at its exit. Those files may be the last copy of the data, so the process stays up for a snapshot.
 */
export class LossWatch {
  readonly #options: LossWatchOptions;
  readonly #folders: readonly HeldFolder[];
  readonly #wal: WalWatch;
  #isLost = false;
  /** The number of the WAL's syncs when the last check began. */
  #checkedSyncs = 0;

  constructor(options: LossWatchOptions) {
    this.#options = options;
    const { folder, node } = options;
    this.#folders = [folder.member, folder.wal, dirname(node.replica.storeFolder)].map((path) => new HeldFolder(path));
    this.#wal = new WalWatch(options.folder.wal);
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
    if (syncs !== this.#checkedSyncs || count % POLLS_PER_IDLE_CHECK === 0) {
      this.#checkedSyncs = syncs;
      const loss = await this.#findLoss();
      if (loss) this.#halt(loss);
    }
    if (node.isStopping) for (const folder of this.#folders) folder.close();
    else clock.after(POLL_INTERVAL_MS, () => void this.#poll(count + 1), ROUGHLY);
  }

  async #findLoss(): Promise<Damage | undefined> {
    for (const folder of this.#folders) if (await folder.isLost()) return lossOf(folder);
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

function lossOf({ path }: HeldFolder): Damage {
  return { file: path, reason: "the directory was removed or replaced" };
}
