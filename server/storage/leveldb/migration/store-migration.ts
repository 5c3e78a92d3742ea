import type { KeyBounds } from "../../backend/damaged-rows.ts";
import { ScanAbortedError } from "../../backend/scan-aborted-error.ts";
import { STEP_BYTES } from "../../checksums/add-checksums.ts";
import type { CheckedRows } from "../../checksums/checked-rows.ts";
import { DamageError } from "../../../lib/ports/damage-error.ts";
import { DiskError } from "../../../lib/ports/disk-error.ts";
import { progressLog } from "../../../lib/ports/progress-log.ts";
import type { MemberStoreOptions } from "../leveldown-store.ts";
import type { LinkedTables } from "./linked-tables.ts";
import type { UncheckedRowsGuard } from "./unchecked-rows-guard.ts";
import { ROW_OVERHEAD_BYTES, ScanBudget } from "../../backend/scan-budget.ts";
import { nodeClock } from "../../../lib/system/node-clock.ts";
import { concatBytes } from "../../../lib/base/bytes.ts";

/** LevelDB needs up to this much space, or the store's own size, to compact the rewritten rows. */
const MAX_COMPACTION_BYTES = 256 * 1024 * 1024;
/** After each step, the migration pauses for this many times as long as the step took. */
const PAUSE_FACTOR = 2;
const WAITING_PAUSE_MS = 250;

const WAITING = {
  "disk-full": "the store's migration waits for free disk space",
  unreadable: "the store's migration waits until its rows can be read",
  damaged: "the store is damaged, so it is not migrated: replace this member, or salvage its data directory",
} as const;

/** What protects the rows that lack checksums. */
export interface UncheckedTables {
  readonly guard: UncheckedRowsGuard;
  readonly tables: LinkedTables;
}

/** Rejects if a read that has just ended may have got wrong rows within these bounds. */
export async function verifyRead({ guard, tables }: UncheckedTables, bounds: KeyBounds): Promise<void> {
  await tables.verifyRead(bounds);
  const error = guard.scanError(bounds.first, concatBytes([bounds.last, Uint8Array.of(0)]));
  if (error) throw error;
}

export interface MigrationOptions extends UncheckedTables {
  readonly folder: string;
  readonly rows: CheckedRows;
  readonly member: Pick<MemberStoreOptions, "logger" | "onUnreadable">;
  /** Records that every row has a checksum. It is safe to repeat. */
  readonly finish: () => Promise<void>;
}

/**
 * Adds checksums to the rows of an older format, in the background. Each step is one atomic batch, so the next process
 * continues where this one has ended. Once damage is known it changes no row, which leaves the most to a salvage.
 */
export class StoreMigration {
  readonly #options: MigrationOptions;
  #isStopped = false;
  #wake: (() => void) | undefined;
  readonly #running: Promise<void>;
  readonly #scanBudget: ScanBudget;
  #isWaitingForScans = false;
  readonly #logProgress: (bytes: number) => void;

  constructor(options: MigrationOptions) {
    this.#options = options;
    this.#scanBudget = new ScanBudget(options.rows.scanPins);
    this.#logProgress = progressLog(options.member.logger, "migrating the store");
    this.#running = this.#run().catch(options.member.onUnreadable);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#wake?.();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { folder: path, rows, member } = this.#options;
    const [startMs, sizeBytes] = [performance.now(), await rows.sizeOnDisk()];
    member.logger.info("migrating the store in the background", { path, "size-bytes": sizeBytes });
    for (let last: string | undefined; !this.#isStopped;) {
      const stepMs = performance.now();
      const outcome = await this.#step(Math.min(sizeBytes, MAX_COMPACTION_BYTES) + STEP_BYTES).catch(reasonToWait);
      if (outcome === "finished") {
        return member.logger.info("migrated the store", {
          path,
          took: `${(performance.now() - startMs).toFixed(1)}ms`,
        });
      }
      if (outcome && outcome !== last) member.logger.warn(WAITING[outcome], { path });
      last = outcome;
      const pauseMs =
        outcome || this.#isWaitingForScans ? WAITING_PAUSE_MS : (performance.now() - stepMs) * PAUSE_FACTOR;
      await this.#pause(pauseMs);
    }
  }

  /** Resolves after the delay, or as soon as the migration is stopped. */
  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = nodeClock.after(delayMs, resolve);
      this.#wake = (): void => {
        timer.cancel();
        resolve();
      };
      if (this.#isStopped) this.#wake();
    });
  }

  async #step(neededBytes: number): Promise<keyof typeof WAITING | "finished" | undefined> {
    const { rows, guard, tables, finish } = this.#options;
    if (!rows.hasUncheckedRows) {
      await tables.retire();
      guard.retire();
      return finish().then(() => "finished");
    }
    // Most replaced tables are verified here, where writes do not wait for it.
    await tables.update();
    if (guard.damage.length > 0) return "damaged";
    if (!(await rows.hasFreeSpace(neededBytes))) return "disk-full";
    if (this.#isWaitingForScans) return undefined;
    const { count, bytes } = await rows.migrateNextRows();
    this.#logProgress(bytes);
    const scansEnded = this.#scanBudget.charge(bytes + count * ROW_OVERHEAD_BYTES);
    this.#isWaitingForScans = scansEnded !== undefined;
    void scansEnded?.then(() => (this.#isWaitingForScans = false));
    return undefined;
  }
}

function reasonToWait(error: unknown): keyof typeof WAITING | undefined {
  if (error instanceof ScanAbortedError) return undefined;
  if (error instanceof DamageError) return "damaged";
  if (!(error instanceof DiskError)) throw error;
  return error.isFull ? "disk-full" : "unreadable";
}
