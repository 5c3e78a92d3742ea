import type { Revision } from "../../lib/base/ids.ts";
import type { Replica } from "../data-dir/replica.ts";
import { withKey } from "../data-dir/verify-data.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { Damage } from "../../lib/ports/damage-error.ts";
import type { DiskError } from "../../lib/ports/disk-error.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { nextIteration } from "../../lib/ports/pause.ts";

/** The most files that are listed. More would not change what an administrator has to do. */
const MAX_FILES = 16;

const ADVICE =
  "if other members are healthy, remove this member and add it again with empty directories. Otherwise run " +
  '"etcdctl snapshot save" now. If that fails, stop the member and run "etcdutl snapshot restore DATA-DIR --salvage ' +
  '--data-dir NEW"';

/**
 * The damaged files of a member, with the first finding in each. A file is logged once per pass. It leaves the list
 * when a whole pass has not found it damaged, for example because a compaction has deleted the record.
 */
export class DamageList {
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #byFile = new Map<string, Damage>();
  readonly #foundInPass = new Set<string>();
  /** The files whose findings wait for their keys. */
  readonly #awaitingKey = new Set<string>();
  /** The files whose failed reads have been logged in this pass. */
  readonly #failedReads = new Set<string>();
  #lastDamagedRevision: Revision = 0;

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  get lastDamagedRevision(): Revision {
    return this.#lastDamagedRevision;
  }

  get all(): readonly Damage[] {
    return [...this.#byFile.values()];
  }

  /** Whether the current pass, or a read during it, has found damage. */
  get isConfirmed(): boolean {
    return this.#foundInPass.size > 0;
  }

  add(damage: Damage): void {
    if (!this.#isNew(damage)) return;
    const { file, reason, key, revision } = damage;
    this.#foundInPass.add(file);
    this.#byFile.set(file, damage);
    this.#logger.error("found damaged data", { file, reason, key, revision, advice: ADVICE });
  }

  /** Looks up the key of a new finding, and then adds it. Returns whether it was new. */
  async addWithKey(replica: Replica, damage: Damage): Promise<boolean> {
    const isNew = this.#isNew(damage) && !this.#awaitingKey.has(damage.file);
    if (isNew || damage.revision !== undefined) this.noteRevision(replica, damage);
    if (!isNew) return false;
    this.#awaitingKey.add(damage.file);
    const search = withKey(damage, replica);
    let step = search.next();
    for (; !step.done; step = search.next()) await nextIteration(this.#clock);
    this.#awaitingKey.delete(damage.file);
    this.add(step.value);
    return true;
  }

  /** Records a failed read that does not prove damage. */
  addFailedRead(replica: Replica, error: DiskError): void {
    this.noteRevision(replica, {});
    if (this.#failedReads.has(error.path)) return;
    this.#failedReads.add(error.path);
    this.#logger.error("failed to read stored data; check the disk", { error: error.message });
  }

  /** Damage that names no record may affect any that exists now. */
  noteRevision({ machine }: Replica, { revision = machine.mvcc.currentRevision }: Pick<Damage, "revision">): void {
    this.#lastDamagedRevision = Math.max(this.#lastDamagedRevision, revision);
  }

  beginPass(): void {
    this.#failedReads.clear();
    this.#foundInPass.clear();
  }

  finishPass(): void {
    for (const file of this.#byFile.keys()) if (!this.#foundInPass.has(file)) this.#byFile.delete(file);
    if (this.#byFile.size + this.#failedReads.size === 0) this.#lastDamagedRevision = 0;
  }

  clear(): void {
    this.#byFile.clear();
    this.#foundInPass.clear();
    this.#lastDamagedRevision = 0;
  }

  /** Checks whether `add` would report this damage. A finding that names a record replaces one that does not. */
  #isNew({ file, revision }: Damage): boolean {
    const known = this.#byFile.get(file);
    if (!known) return this.#byFile.size < MAX_FILES;
    return !this.#foundInPass.has(file) || (known.revision === undefined && revision !== undefined);
  }
}
