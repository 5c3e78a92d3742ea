import type { VerifyPosition, VerifyStep } from "../../storage/backend/verification.ts";
import type { Revision } from "../../lib/base/ids.ts";
import { messageOf } from "../../lib/base/message-of.ts";
import { runToCompletion } from "../../lib/base/slices.ts";
import type { DataFolder } from "../data-dir/data-folder.ts";
import type { Replica } from "../data-dir/replica.ts";
import { verifyData, withKey } from "../data-dir/verify-data.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import { ROUGHLY, type Clock, type Timer } from "../../lib/ports/clock.ts";
import { DamageError, damageOf, type Damage } from "../../lib/ports/damage-error.ts";
import type { DiskError } from "../../lib/ports/disk-error.ts";
import type { KnownDamage } from "../../lib/ports/known-damage.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { Metrics } from "../../lib/ports/metrics.ts";
import { DamageList } from "./damage-list.ts";
import { onFileChange } from "./on-file-change.ts";
import { VerificationFile } from "./verification-file.ts";
import { WalWatch } from "./wal-watch.ts";

/** The background rate reads 100 GB in 2.2 days. */
const BACKGROUND_BYTES_PER_MS = (512 * 1024) / 1000;
/** The rate of a pass that is urgent. Every pass also pauses for at least as long as it works. */
const URGENT_BYTES_PER_MS = (128 * 1024 * 1024) / 1000;
/** The delay of the first pass, which leaves the disk to the start, and the rest between two passes. */
const FIRST_PASS_DELAY_MS = 5000;
const REST_MS = 60_000;
const SAVE_INTERVAL_MS = 60_000;
const LOST_FILES_INTERVAL_MS = 5000;
/** An exit on damage within this time after the start counts as a failed start. */
const START_MS = 60_000;

/** The state of the pass that was requested last. It is part of a pod's identity. */
export interface RequestedPass {
  readonly request: string;
  readonly state: "Running" | "Clean" | "Damaged" | "Failed";
  readonly verifiedBytes: number;
  /** Why the pass has failed, for example on a file that the member may not read. */
  readonly error?: string;
}

export interface DataVerifierOptions {
  readonly folder: DataFolder;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Ends a pass that a request, a new store or a shutdown has made obsolete. */
class PassInterrupted extends Error {}

/**
 * Verifies a running member's data in the background, pass after pass, and keeps the list of the damage that it finds.
 * It saves that list and its position, so that the next process continues from there. A finding never stops the member.
 */
export class DataVerifier implements KnownDamage {
  readonly #options: DataVerifierOptions;
  readonly #found: DamageList;
  #replica: Replica | undefined;
  /** The store that the findings and the position belong to. */
  #storeFolder: string | undefined;
  #position: VerifyPosition | undefined;
  #requested: RequestedPass | undefined;
  /** Grows whenever the running pass becomes obsolete. */
  #generation = 0;
  #wake: () => void = () => undefined;
  readonly #walWatch: WalWatch;
  #fileWatch: Timer | undefined;
  #startedMs = 0;
  #savedMs = 0;
  #verifiedBytes = 0;
  #passes = 0;
  #hasLostFiles = false;

  constructor(options: DataVerifierOptions) {
    this.#options = options;
    this.#found = new DamageList(options.logger, options.clock);
    this.#walWatch = new WalWatch(options.folder.wal);
  }

  /** The first finding in each damaged file. */
  get damage(): readonly Damage[] {
    return this.#found.all;
  }

  get lastDamagedRevision(): Revision {
    return this.#found.lastDamagedRevision;
  }

  get requested(): RequestedPass | undefined {
    return this.#requested;
  }

  registerMetrics(metrics: Metrics): void {
    const help = "The number of this member's files in which damage has been found.";
    metrics.gaugeFunc("kvorum_damaged_files", help, () => this.damage.length);
    const bytesHelp = "The total number of stored bytes that the background verification has read.";
    metrics.counterFunc("kvorum_verified_bytes_total", bytesHelp, () => this.#verifiedBytes);
    const passesHelp = "The total number of passes over the stored data that the background verification has finished.";
    metrics.counterFunc("kvorum_verification_passes_total", passesHelp, () => this.#passes);
  }

  /** Starts verifying a member that has just started. */
  async start(replica: Replica): Promise<void> {
    const { clock } = this.#options;
    this.#replica = replica;
    this.#storeFolder = replica.storeFolder;
    this.#startedMs = this.#savedMs = clock.monotonicMs();
    const saved = await this.#file(replica).read();
    for (const damage of saved.damage) {
      this.#found.noteRevision(replica, damage);
      this.#found.add(damage);
    }
    // An administrator may have repaired the files, so a complete pass checks the earlier findings.
    this.#position = saved.damage.length > 0 ? undefined : saved.position;
    await this.#watchFiles(replica);
    void this.#run(replica, saved.damage.length > 0);
  }

  /** Call it before the store closes. */
  stop(): void {
    this.#replica = undefined;
    this.#fileWatch?.cancel();
    this.#interrupt();
  }

  /** Ends the verification of a member that has lost its files. That finding stays, and confirms every request. */
  onLoss(damage: Damage): void {
    this.stop();
    this.#hasLostFiles = true;
    this.#requested = undefined;
    this.#found.add(damage);
  }

  /**
   * Begins a complete, urgent pass. Repeating the last request changes nothing, unless its pass has failed. Returns
   * false if no member is running.
   */
  request(request: string): boolean {
    if (this.#hasLostFiles) this.#requested = { request, state: "Damaged", verifiedBytes: 0 };
    if (!this.#replica) return this.#hasLostFiles;
    if (this.#requested?.request === request && this.#requested.state !== "Failed") return true;
    this.#requested = { request, state: "Running", verifiedBytes: 0 };
    this.#interrupt();
    return true;
  }

  /** Records a read that has met damage or a bad sector. */
  onUnreadable(error: DiskError): void {
    const replica = this.#replica;
    // A read may still use a store that a snapshot has replaced.
    if (!replica || !error.path.startsWith(replica.storeFolder)) return;
    this.#followStore(replica);
    const damage = damageOf(error);
    if (damage) void this.#report(replica, [damage]);
    else this.#found.addFailedRead(replica, error);
  }

  /** Reports the damage that keeps the member from starting, until its file changes. */
  async reportRefusal(damage: Damage): Promise<void> {
    const { clock, logger } = this.#options;
    this.#fileWatch = await onFileChange(clock, damage.file, () => {
      this.#found.clear();
      logger.warn("the damaged file has changed; restart the member to check it again", { file: damage.file });
    });
    this.#found.add(damage);
  }

  /** Returns the error with which the process exits. If it proves damage, this adds the key and saves the finding. */
  beforeExit(error: unknown): unknown {
    const replica = this.#replica;
    if (!replica || !(error instanceof DamageError)) return error;
    const damage = runToCompletion(withKey(error.damage, replica));
    const hasFailedAtStart = this.#options.clock.monotonicMs() - this.#startedMs < START_MS;
    const others = this.damage.filter(({ file }) => file !== damage.file);
    this.#file(replica).writeBeforeExit({ damage: [damage, ...others], hasFailedAtStart });
    return new DamageError(error.operation, damage);
  }

  #interrupt(): void {
    this.#generation++;
    this.#position = undefined;
    this.#wake();
  }

  async #run(replica: Replica, rechecks: boolean): Promise<void> {
    const isRequested = (): boolean => this.#requested?.state === "Running";
    if (!isRequested()) await this.#sleep(FIRST_PASS_DELAY_MS);
    for (let isUrgent = rechecks; this.#replica === replica; isUrgent = false) {
      const generation = this.#generation;
      const failure = await this.#pass(replica, isUrgent || isRequested()).then(() => undefined, messageOf);
      this.#followStore(replica);
      if (generation !== this.#generation) continue;
      this.#finishPass(failure);
      await this.#save(replica);
      if (generation === this.#generation) await this.#sleep(REST_MS);
    }
  }

  async #pass(replica: Replica, isUrgent: boolean): Promise<void> {
    const { clock, folder } = this.#options;
    const generation = this.#generation;
    const bytesPerMs = isUrgent ? URGENT_BYTES_PER_MS : BACKGROUND_BYTES_PER_MS;
    const checkCurrent = (): void => {
      if (generation !== this.#generation || replica.storeFolder !== this.#storeFolder) throw new PassInterrupted();
    };
    let resumedMs = clock.monotonicMs();
    const onStep = async (step: VerifyStep): Promise<void> => {
      checkCurrent();
      const workedMs = clock.monotonicMs() - resumedMs;
      await this.#record(replica, step);
      checkCurrent();
      await this.#sleep(Math.max(workedMs, step.bytes / bytesPerMs - workedMs));
      checkCurrent();
      resumedMs = clock.monotonicMs();
    };
    this.#found.beginPass();
    await verifyData({ disk: nodeDisk, folder, replica, from: this.#position, onStep });
    await this.#findLostFiles(replica);
  }

  async #record(replica: Replica, { position, bytes, damage }: VerifyStep): Promise<void> {
    this.#position = position;
    this.#verifiedBytes += bytes;
    if (this.#requested?.state === "Running")
      this.#requested = { ...this.#requested, verifiedBytes: this.#requested.verifiedBytes + bytes };
    await this.#report(replica, damage);
    if (this.#options.clock.monotonicMs() - this.#savedMs >= SAVE_INTERVAL_MS) await this.#save(replica);
  }

  async #report(replica: Replica, findings: readonly Damage[]): Promise<void> {
    for (const damage of findings) if (await this.#found.addWithKey(replica, damage)) await this.#save(replica);
  }

  #finishPass(failure: string | undefined): void {
    this.#position = undefined;
    if (failure === undefined) {
      this.#passes++;
      this.#found.finishPass();
    } else this.#options.logger.warn("failed to verify the stored data", { error: failure });
    if (this.#requested?.state !== "Running") return;
    if (this.#found.isConfirmed) this.#requested = { ...this.#requested, state: "Damaged" };
    else if (failure === undefined) this.#requested = { ...this.#requested, state: "Clean" };
    else this.#requested = { ...this.#requested, state: "Failed", error: failure };
  }

  /** Starts over if a snapshot has replaced the store. */
  #followStore(replica: Replica): void {
    if (replica.storeFolder === this.#storeFolder) return;
    this.#storeFolder = replica.storeFolder;
    this.#found.clear();
    this.#interrupt();
  }

  async #watchFiles(replica: Replica): Promise<void> {
    // A pass reports the errors that are not damage.
    await this.#findLostFiles(replica).catch(() => undefined);
    if (this.#replica !== replica) return;
    this.#fileWatch = this.#options.clock.after(LOST_FILES_INTERVAL_MS, () => void this.#watchFiles(replica), ROUGHLY);
  }

  async #findLostFiles(replica: Replica): Promise<void> {
    const { store } = replica;
    const lost = await store.findLostFiles().catch((error: unknown) => {
      const damage = damageOf(error);
      if (!damage) throw error;
      return [damage];
    });
    // The files of a store that a snapshot has replaced are deleted on purpose.
    if (this.#replica !== replica || replica.store !== store) return;
    this.#followStore(replica);
    await this.#report(replica, [...lost, ...(await this.#walWatch.findLostFiles())]);
  }

  async #save(replica: Replica): Promise<void> {
    if (this.#replica !== replica) return;
    this.#savedMs = this.#options.clock.monotonicMs();
    await this.#file(replica).write({ position: this.#position, damage: this.damage });
  }

  #file({ storeFolder }: Replica): VerificationFile {
    return new VerificationFile(this.#options.folder, this.#storeFolder ?? storeFolder);
  }

  /** Resolves after the delay, or as soon as the pass is interrupted. */
  #sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#options.clock.after(delayMs, resolve);
      this.#wake = (): void => {
        timer.cancel();
        resolve();
      };
    });
  }
}
