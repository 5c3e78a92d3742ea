import { damageOfRow, overlaps, type DamagedRows } from "../../backend/damaged-rows.ts";
import type { VerifyPosition, VerifyStep } from "../../backend/verification.ts";
import { byteString, type ByteString } from "../../base/byte-string.ts";
import { compareBytes, equalBytes } from "../../base/bytes.ts";
import { DamageError, type Damage } from "../../ports/damage-error.ts";
import { DiskError } from "../../ports/disk-error.ts";
import { nodeDisk } from "../disk/node-disk.ts";
import { isKeptTable, writeDamagedRows } from "./damaged-rows-file.ts";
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
  /** One entry for each run of damaged blocks. */
  #damaged: readonly DamagedRows[];

  /** `describeTables` returns the database's property `leveldb.sstables`. */
  constructor(folder: string, damaged: readonly DamagedRows[], describeTables: () => Promise<string>) {
    this.#folder = folder;
    this.#damaged = damaged;
    this.#describeTables = describeTables;
  }

  get hasDamage(): boolean {
    return this.#damaged.length > 0;
  }

  /** Returns the error for a read of these keys, if one of them may be in a damaged block. */
  lookupError(keys: readonly Uint8Array[]): DamageError | undefined {
    for (const damaged of this.#damaged) {
      const key = keys.find((candidate) => overlaps(damaged, { first: candidate, last: candidate }));
      if (key) return new DamageError("read", damageOfRow(damaged.damage, key));
    }
    return undefined;
  }

  /** Returns the error for a scan from `from` up to, but not including, `to`, if it may meet a damaged block. */
  scanError(from: Uint8Array, to: Uint8Array): DamageError | undefined {
    const met = this.#damaged.find(({ first, last }) => compareBytes(first, to) < 0 && compareBytes(from, last) <= 0);
    return met && new DamageError("scan", met.damage);
  }

  /** Returns the first key after `from` at which damaged rows begin. */
  nextDamage(from: ByteString): ByteString | undefined {
    return this.#damaged
      .map(({ first }) => byteString(first))
      .filter((first) => first > from)
      .toSorted()[0];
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
    yield { position, bytes: 0, damage: this.#damaged.map(({ damage }) => damage) };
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
    let isIntact = true;
    for await (const { bytes, damaged } of readTable(table)) {
      // `findLostFiles` tells a lost table from one that a compaction has replaced.
      if (bytes === 0 && !(await nodeDisk.exists(table.path))) return;
      const [found, last] = [damaged[0], damaged.at(-1)?.last];
      if (found && last) await this.#remember({ damage: found.damage, first: found.first, last });
      isIntact &&= !found;
      yield { position, bytes, damage: found ? [found.damage] : [] };
    }
    const others = this.#damaged.filter(({ damage }) => damage.file !== table.path);
    if (!isIntact || others.length === this.#damaged.length) return;
    // An administrator has repaired the table in place, and LevelDB has not copied it before that.
    if ((await isKeptTable(table.path)) && (await this.#liveTables()).has(table.number)) await this.#record(others);
  }

  async #remember(found: DamagedRows): Promise<void> {
    const isKnown = this.#damaged.some(
      ({ damage, first, last }) =>
        damage.file === found.damage.file && equalBytes(first, found.first) && equalBytes(last, found.last),
    );
    if (!isKnown) await this.#record([...this.#damaged, found]);
  }

  async #record(damaged: readonly DamagedRows[]): Promise<void> {
    this.#damaged = damaged;
    // The finding must be reported even if the disk is full.
    await writeDamagedRows(this.#folder, damaged).catch(() => undefined);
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
