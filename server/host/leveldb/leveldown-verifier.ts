import { damageOfRow, overlaps, type DamagedRows, type KeyBounds } from "../../backend/damaged-rows.ts";
import type { VerifyPosition, VerifyStep } from "../../backend/verification.ts";
import { DamageError, type Damage } from "../../ports/damage-error.ts";
import { DiskError } from "../../ports/disk-error.ts";
import { nodeDisk } from "../disk/node-disk.ts";
import { writeDamagedRows } from "./damaged-rows-file.ts";
import { fileNumbers, manifestPath, numberedPath, readManifest, type TableFile } from "./leveldb-manifest.ts";
import { readTable } from "./leveldb-table.ts";
import { verifyLog } from "./leveldown-damage.ts";

/**
 * Verifies the files of an open LevelDB database. LevelDB would serve a damaged block, so the verifier also remembers
 * which rows the store must not read.
 */
export class LeveldownVerifier {
  readonly #folder: string;
  readonly #describeTables: () => Promise<string>;
  /** One entry for each damaged table. Its bounds cover all damaged blocks of that table. */
  readonly #damaged = new Map<string, DamagedRows>();

  /** `describeTables` returns the database's property `leveldb.sstables`. */
  constructor(folder: string, describeTables: () => Promise<string>) {
    this.#folder = folder;
    this.#describeTables = describeTables;
  }

  /** Returns the error for a read of these keys, if one of them may be in a damaged block. */
  lookupError(keys: readonly Uint8Array[]): DamageError | undefined {
    for (const damaged of this.#damaged.values()) {
      const key = keys.find((candidate) => overlaps(damaged, { first: candidate, last: candidate }));
      if (key) return new DamageError("read", damageOfRow(damaged.damage, key));
    }
    return undefined;
  }

  /** Returns the error for a scan within these bounds, if it may meet a damaged block. */
  scanError(bounds: KeyBounds): DamageError | undefined {
    for (const damaged of this.#damaged.values())
      if (overlaps(damaged, bounds)) return new DamageError("scan", damaged.damage);
    return undefined;
  }

  /** Verifies the manifest, the tables that exist now, and the logs. */
  async *verify(from: VerifyPosition | undefined): AsyncGenerator<VerifyStep> {
    let position: VerifyPosition = from ?? { part: "tables", at: 0 };
    if (position.part !== "tables") return;
    const { tables, logNumber } = await readManifest(this.#folder);
    for (const table of tables) {
      if (table.number < position.at) continue;
      position = { part: "tables", at: table.number };
      yield* this.#verifyTable(table, position);
    }
    for (const number of fileNumbers(await nodeDisk.list(this.#folder), ".log")) {
      if (number < logNumber) continue;
      try {
        for await (const { bytes, damage } of verifyLog(numberedPath(this.#folder, number, ".log")))
          yield { position, bytes, damage: damage ? [damage] : [] };
      } catch (error) {
        // LevelDB deletes a log once its batches are in a table.
        if (!(error instanceof DiskError && error.code === "ENOENT")) throw error;
      }
    }
    // Damaged rows stay damaged after LevelDB has copied them to another table.
    yield { position, bytes: 0, damage: [...this.#damaged.values()].map(({ damage }) => damage) };
  }

  /** Returns the files that LevelDB uses and that are missing. Throws a DamageError if CURRENT or the manifest is. */
  async findLostFiles(): Promise<readonly Damage[]> {
    await manifestPath(this.#folder);
    const expected = await this.#liveTables();
    const names = await nodeDisk.list(this.#folder);
    const present = new Set(fileNumbers(names, ".ldb"));
    const absent = [...expected].filter((number) => !present.has(number));
    // A compaction may have deleted a table between the two listings.
    const stillLive = absent.length > 0 ? await this.#liveTables() : expected;
    const lost = absent
      .filter((number) => stillLive.has(number))
      .map((number) => ({ file: numberedPath(this.#folder, number, ".ldb"), reason: "the table is missing" }));
    if (hasLog(names) || hasLog(await nodeDisk.list(this.#folder))) return lost;
    return [...lost, { file: this.#folder, reason: "LevelDB's log is missing" }];
  }

  async *#verifyTable(table: TableFile, position: VerifyPosition): AsyncGenerator<VerifyStep> {
    for await (const { bytes, damaged } of readTable(table)) {
      // `findLostFiles` tells a lost table from one that a compaction has replaced.
      if (bytes === 0 && !(await nodeDisk.exists(table.path))) return;
      const [found, last] = [damaged[0], damaged.at(-1)?.last];
      if (found && last) await this.#remember({ ...found, last });
      yield { position, bytes, damage: found ? [found.damage] : [] };
    }
  }

  async #remember(found: DamagedRows): Promise<void> {
    const known = this.#damaged.get(found.damage.file) ?? found;
    const keys = [known.first, known.last, found.first, found.last].toSorted((a, b) => Buffer.compare(a, b));
    const [first = found.first, , , last = found.last] = keys;
    this.#damaged.set(found.damage.file, { damage: known.damage, first, last });
    // The finding must be reported even if the disk is full.
    await writeDamagedRows(this.#folder, [...this.#damaged.values()]).catch(() => undefined);
  }

  /** Each table has a line such as ` 17:123['a' @ 1 : 1 .. 'z' @ 2 : 1]`, in which line breaks are escaped. */
  async #liveTables(): Promise<ReadonlySet<number>> {
    const lines = (await this.#describeTables()).matchAll(/^ (\d+):\d+\[/gm);
    return new Set([...lines].map(([, number]) => Number(number)));
  }
}

function hasLog(list: readonly string[]): boolean {
  return fileNumbers(list, ".log").length > 0;
}
