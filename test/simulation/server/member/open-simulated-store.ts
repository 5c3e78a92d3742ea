import { assert } from "#/server/lib/base/assert.ts";
import type { Clock } from "#/server/lib/ports/clock.ts";
import { nextIteration } from "#/server/lib/ports/pause.ts";
import { firstRows } from "#/server/storage/backend/read-ahead.ts";
import type { RowStore, Store } from "#/server/storage/backend/store.ts";
import { CheckedRows, writeFirstGroups } from "#/server/storage/checksums/checked-rows.ts";
import { readGroups } from "#/server/storage/checksums/row-groups.ts";
import { canContinue, migrateStore } from "#/server/storage/old-formats/migrate-store.ts";
import { openOldStore } from "#/server/storage/old-formats/old-store.ts";
import type { ValueFileLimits, ValueFileOptions } from "#/server/storage/value-files/value-file-options.ts";
import { openValueFileStore } from "#/server/storage/value-files/value-file-store.ts";

/** These sizes make the workload's short values fill, collect and delete many value files and pointer rows in every run. */
const LIMITS: ValueFileLimits = {
  rowPointers: 6,
  minFileBytes: 1000,
  maxFileBytes: 4000,
  minGarbageBytes: 0,
  chunkBytes: 500,
  minFreeBytes: 0,
  cachedRows: 3,
};

export interface SimulatedStoreOptions extends Pick<ValueFileOptions, "disk" | "rangeReader"> {
  readonly openRows: (folder: string) => Promise<RowStore>;
  readonly clock: Clock;
  /** Whether the member still runs a release of the first format. It then keeps a store of that format as it is. */
  readonly isOldRelease: boolean;
  /** No simulated disk changes a byte, so any damage is a bug in the store. */
  readonly onFailure: (error: unknown) => void;
}

/** Stacks the checksums and the value files on simulated rows, as `openDiskStore` does on LevelDB. */
export async function openSimulatedStore(folder: string, options: SimulatedStoreOptions): Promise<Store> {
  const stored = await options.openRows(folder);
  const isEmpty = (await firstRows(stored, { from: Uint8Array.of(0), to: undefined }, 1)).length === 0;
  if ((isEmpty && !options.isOldRelease) || (await readGroups(stored, folder)))
    return openValueFileStore(await withChecksums(stored, folder, options), fileOptions(folder, options));
  const old = await openOldStore(stored, fileOptions(folder, options));
  if (options.isOldRelease) return old;
  return {
    ...old,
    async migrate(to, hooks) {
      const target = await withChecksums(await options.openRows(to), to, options);
      assert(await canContinue(stored, target), "nothing changes a store between two attempts to migrate it");
      const source = { rows: stored, stored, shareFile: async () => undefined };
      await migrateStore(source, target, fileOptions(to, options), hooks);
      await target.close();
    },
  };
}

async function withChecksums(
  stored: RowStore,
  folder: string,
  { clock, onFailure }: SimulatedStoreOptions,
): Promise<RowStore> {
  const groups = (await readGroups(stored, folder)) ?? (await writeFirstGroups(stored));
  return new CheckedRows(stored, groups, { folder, nextIteration: () => nextIteration(clock), onDamage: onFailure });
}

function fileOptions(folder: string, { disk, rangeReader, onFailure }: SimulatedStoreOptions): ValueFileOptions {
  return { folder, disk, rangeReader, freeBytes: () => Promise.resolve(Infinity), limits: LIMITS, onFailure };
}
