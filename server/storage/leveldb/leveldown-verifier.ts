import type { VerifyPosition, VerifyStep } from "../backend/verification.ts";
import type { Damage } from "../../lib/ports/damage-error.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import { nodeDisk } from "../disk/node-disk.ts";
import { manifestPath, readManifest, type TableFile } from "./leveldb-manifest.ts";
import { readTable } from "./leveldb-table.ts";
import { verifyLog } from "./leveldown-damage.ts";
import { fileNumbers, numberedPath } from "../backend/numbered-files.ts";

/** Verifies the files of an open LevelDB database. */
export class LeveldownVerifier {
  readonly #folder: string;
  readonly #describeTables: () => Promise<string>;

  /** `describeTables` returns the database's property `leveldb.sstables`. */
  constructor(folder: string, describeTables: () => Promise<string>) {
    this.#folder = folder;
    this.#describeTables = describeTables;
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
      yield { position, bytes, damage: damaged.slice(0, 1).map(({ damage }) => damage) };
    }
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
