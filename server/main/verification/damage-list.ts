import type { Damage } from "../../ports/damage-error.ts";
import type { Logger } from "../../ports/logger.ts";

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
  readonly #byFile = new Map<string, Damage>();
  readonly #foundInPass = new Set<string>();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  get all(): readonly Damage[] {
    return [...this.#byFile.values()];
  }

  /** Whether the current pass, or a read during it, has found damage. */
  get isConfirmed(): boolean {
    return this.#foundInPass.size > 0;
  }

  /** Checks whether `add` would report this damage. A finding that names a record replaces one that does not. */
  isNew({ file, revision }: Damage): boolean {
    const known = this.#byFile.get(file);
    if (!known) return this.#byFile.size < MAX_FILES;
    return !this.#foundInPass.has(file) || (known.revision === undefined && revision !== undefined);
  }

  add(damage: Damage): void {
    if (!this.isNew(damage)) return;
    const { file, reason, key, revision } = damage;
    this.#foundInPass.add(file);
    this.#byFile.set(file, damage);
    this.#logger.error("found damaged data", { file, reason, key, revision, advice: ADVICE });
  }

  beginPass(): void {
    this.#foundInPass.clear();
  }

  finishPass(): void {
    for (const file of this.#byFile.keys()) if (!this.#foundInPass.has(file)) this.#byFile.delete(file);
  }

  clear(): void {
    this.#byFile.clear();
    this.#foundInPass.clear();
  }
}
