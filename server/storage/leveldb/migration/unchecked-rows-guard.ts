import { damageOfRow, overlaps, type DamagedRows } from "../../backend/damaged-rows.ts";
import { byteString, type ByteString } from "../../../lib/base/byte-string.ts";
import { compareBytes } from "../../../lib/base/bytes.ts";
import { DamageError, type Damage } from "../../../lib/ports/damage-error.ts";
import type { Manifest, TableFile } from "../leveldb-manifest.ts";
import { findDamagedBlocks, isDisordered, newestTables, rejectDamagedTables } from "../leveldown-damage.ts";
import type { RowGuard } from "../row-guard.ts";
import { readDamagedRows, writeDamagedRows } from "./damaged-rows-file.ts";

/**
 * Checks the newest tables of a store whose rows lack checksums, because LevelDB would serve their wrong bytes. It accepts
 * the damage that a running member has recorded, and forgets any that has been repaired.
 */
export async function guardUncheckedRows(folder: string, manifest: Manifest): Promise<UncheckedRowsGuard> {
  const recorded = Map.groupBy(await readDamagedRows(folder), ({ damage }) => damage.file);
  const damaged: DamagedRows[] = [];
  for (const [file, rows] of recorded) {
    const table = manifest.tables.find(({ path }) => path === file);
    // If the table is gone, LevelDB has copied its wrong bytes to others, so the recorded rows stay damaged.
    damaged.push(...(table ? await recheckTable(table) : rows));
  }
  await rejectDamagedTables(newestTables(manifest).filter(({ path }) => !recorded.has(path)));
  // The member must start even if the disk is full.
  if (recorded.size > 0) await writeDamagedRows(folder, damaged).catch(() => undefined);
  return new UncheckedRowsGuard(folder, damaged);
}

/** Returns the rows of a table that are still damaged. Throws if its keys are out of order, which aborts LevelDB. */
async function recheckTable(table: TableFile): Promise<readonly DamagedRows[]> {
  const damaged = await findDamagedBlocks(table);
  const disordered = damaged.find(isDisordered);
  if (disordered) throw new DamageError("open", disordered.damage);
  return damaged;
}

/** Refuses the rows of the damaged blocks for good, because LevelDB may have copied them with valid checksums. */
export class UncheckedRowsGuard implements RowGuard {
  readonly #folder: string;
  #damaged: readonly DamagedRows[];
  #isNeeded = true;

  constructor(folder: string, damaged: readonly DamagedRows[]) {
    this.#folder = folder;
    this.#damaged = damaged;
  }

  get damage(): readonly Damage[] {
    return this.#damaged.map(({ damage }) => damage);
  }

  /** Call it once every row has a checksum. */
  retire(): void {
    this.#isNeeded = false;
    this.#damaged = [];
  }

  lookupError(keys: readonly Uint8Array[]): DamageError | undefined {
    for (const damaged of this.#damaged) {
      const key = keys.find((candidate) => overlaps(damaged, { first: candidate, last: candidate }));
      if (key) return new DamageError("read", damageOfRow(damaged.damage, key));
    }
    return undefined;
  }

  scanError(from: Uint8Array, to: Uint8Array): DamageError | undefined {
    const met = this.#damaged.find(({ first, last }) => compareBytes(first, to) < 0 && compareBytes(from, last) <= 0);
    return met && new DamageError("scan", met.damage);
  }

  nextDamage(from: ByteString): ByteString | undefined {
    return this.#damaged
      .map(({ first }) => byteString(first))
      .filter((first) => first > from)
      .toSorted()[0];
  }

  async remember(found: readonly DamagedRows[]): Promise<void> {
    const [head, tail] = [found[0], found.at(-1)];
    if (!head || !tail || !this.#isNeeded) return;
    const covers = ({ first, last }: DamagedRows): boolean =>
      compareBytes(first, head.first) <= 0 && compareBytes(tail.last, last) <= 0;
    if (this.#damaged.some((known) => known.damage.file === head.damage.file && covers(known))) return;
    this.#damaged = [...this.#damaged, { damage: head.damage, first: head.first, last: tail.last }];
    // The finding must be reported even if the disk is full.
    await writeDamagedRows(this.#folder, this.#damaged).catch(() => undefined);
  }
}
