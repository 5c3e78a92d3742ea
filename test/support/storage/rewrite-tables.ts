import { callLeveldown, openDatabase } from "#/server/storage/leveldown/leveldown-database.ts";
import { STORE_OPTIONS } from "#/server/storage/leveldb/store-options.ts";

/** Makes LevelDB compact all tables of a closed store, as its own background work does sooner or later. */
export async function rewriteTables(folder: string): Promise<void> {
  const database = await openDatabase(folder, STORE_OPTIONS);
  await callLeveldown("compact", folder, (done) => database.compactRange(Buffer.of(0), Buffer.of(0xff), done));
  await callLeveldown("close", folder, (done) => database.close(done));
}
