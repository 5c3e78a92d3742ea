import { link } from "node:fs/promises";
import { basename, join } from "node:path";
import { overlaps, type DamagedRows, type KeyBounds } from "../../backend/damaged-rows.ts";
import { fileSize } from "../../disk/file-stats.ts";
import { nodeDisk } from "../../disk/node-disk.ts";
import { LAST_KEY } from "../database-handle.ts";
import {
  fileNumbers,
  manifestPath,
  numberedPath,
  readManifest,
  type Manifest,
  type TableFile,
} from "../leveldb-manifest.ts";
import { findDamagedBlocks } from "../leveldown-damage.ts";

/** The folder in a store that has a hard link to each table, for as long as the migration lasts. */
export const LINKS_FOLDER = "migration";

/** Returns the linked tables that LevelDB has replaced. The manifest has forgotten their keys, so these may be any. */
export async function replacedTables(folder: string, { tables }: Manifest): Promise<readonly TableFile[]> {
  const links = join(folder, LINKS_FOLDER);
  const live = new Set(tables.map(({ number }) => number));
  const linked = (await nodeDisk.exists(links)) ? fileNumbers(await nodeDisk.list(links), ".ldb") : [];
  const replaced: TableFile[] = [];
  for (const number of linked.filter((one) => !live.has(one))) {
    const path = numberedPath(links, number, ".ldb");
    replaced.push({ path, number, level: 0, sizeBytes: await fileSize(path), first: Uint8Array.of(0), last: LAST_KEY });
  }
  return replaced;
}

/**
 * Proves that rows without checksums are intact. LevelDB's own checksums cover them, but its compaction copies a damaged
 * row without a check, and deletes the table that shows the damage. A link therefore keeps each table until it has been
 * verified after its last use.
 */
export class LinkedTables {
  readonly #folder: string;
  readonly #onDamage: (found: readonly DamagedRows[]) => Promise<void>;
  readonly #linked = new Map<number, TableFile>();
  /** The manifest's path and size at the last update. */
  #manifestVersion = "";
  #lastTask: Promise<unknown> = Promise.resolve();
  #isRetired = false;

  /** `onDamage` must have recorded the damage when it resolves. */
  constructor(folder: string, onDamage: (found: readonly DamagedRows[]) => Promise<void>) {
    this.#folder = folder;
    this.#onDamage = onDamage;
  }

  /** Links the new tables, and verifies and releases the replaced ones. */
  update(): Promise<void> {
    return this.#enqueue(() => this.#update());
  }

  /** Verifies every block from which a read that has just ended may have got rows within these bounds. */
  verifyRead(bounds: KeyBounds): Promise<void> {
    return this.#enqueue(async () => {
      await this.#update();
      for (const table of this.#linked.values()) if (overlaps(table, bounds)) await this.#verify(table, bounds);
    });
  }

  /** Call it once every row has a checksum. Nothing is linked or verified after that. */
  retire(): Promise<void> {
    return this.#enqueue(async () => void (this.#isRetired = true));
  }

  #enqueue(task: () => Promise<void>): Promise<void> {
    const result = this.#lastTask.then(() => (this.#isRetired ? undefined : task()));
    this.#lastTask = result.catch(() => undefined);
    return result;
  }

  async #update(): Promise<void> {
    const current = await manifestPath(this.#folder);
    const version = `${current} ${String(await fileSize(current))}`;
    if (version === this.#manifestVersion) return;
    const manifest = await readManifest(this.#folder);
    if (this.#linked.size === 0) await nodeDisk.makeFolder(join(this.#folder, LINKS_FOLDER)).catch(() => undefined);
    for (const table of manifest.tables.filter(({ number }) => !this.#linked.has(number))) {
      const path = join(this.#folder, LINKS_FOLDER, basename(table.path));
      // This fails if an earlier process has made the link, and on a file system without links.
      await link(table.path, path).catch(() => undefined);
      this.#linked.set(table.number, (await nodeDisk.exists(path)) ? { ...table, path } : table);
    }
    for (const replaced of await replacedTables(this.#folder, manifest)) {
      await this.#verify(this.#linked.get(replaced.number) ?? replaced);
      await nodeDisk.remove(replaced.path);
    }
    const live = new Set(manifest.tables.map(({ number }) => number));
    for (const number of this.#linked.keys()) if (!live.has(number)) this.#linked.delete(number);
    this.#manifestVersion = version;
  }

  async #verify(table: TableFile, within?: KeyBounds): Promise<void> {
    const found = await findDamagedBlocks(table, within);
    // LevelDB may have deleted a table before it could be linked.
    if (found.length === 0 || !(await nodeDisk.exists(table.path))) return;
    const file = numberedPath(this.#folder, table.number, ".ldb");
    await this.#onDamage(found.map(({ damage, first, last }) => ({ damage: { ...damage, file }, first, last })));
  }
}
