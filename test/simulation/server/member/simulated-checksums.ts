import { ScanAbortedError } from "#/server/storage/backend/scan-aborted-error.ts";
import type { RowStore } from "#/server/storage/backend/store.ts";
import { CheckedRows, hasRows, writeFirstGroups } from "#/server/storage/checksums/checked-rows.ts";
import { readGroups } from "#/server/storage/checksums/row-groups.ts";
import type { Clock } from "#/server/lib/ports/clock.ts";
import { DiskError } from "#/server/lib/ports/disk-error.ts";
import { nextIteration, pause } from "#/server/lib/ports/pause.ts";

/** The groups are tiny, so that a short run splits and merges many. */
const LIMITS = { rows: 8, bytes: 2048, stepRows: 6 };
const STEP_PAUSE_MS = 40;

export interface SimulatedChecksums {
  readonly folder: string;
  readonly clock: Clock;
  /** Whether the member still runs a release without checksums. It then writes none into a store that has none. */
  readonly isOldRelease: boolean;
  /** No simulated disk changes a byte, so any damage is a bug in the digests. */
  readonly onFailure: (error: unknown) => void;
}

/** Adds the checksums to a simulated store. If it has rows without any, they are migrated while the member runs. */
export async function withChecksums(stored: RowStore, options: SimulatedChecksums): Promise<RowStore> {
  const { folder, clock, isOldRelease, onFailure } = options;
  const found = await readGroups(stored, folder);
  if (!found && isOldRelease) return stored;
  const isEmpty = !(await hasRows(stored, { from: Uint8Array.of(0), to: undefined }));
  const rows = new CheckedRows(stored, found ?? (await writeFirstGroups(stored, isEmpty)), {
    folder,
    limits: LIMITS,
    nextIteration: () => nextIteration(clock),
    onDamage: onFailure,
  });
  migrate(rows, clock).catch((error: unknown) => {
    // The store has closed.
    if (!(error instanceof DiskError || error instanceof ScanAbortedError)) onFailure(error);
  });
  return rows;
}

async function migrate(rows: CheckedRows, clock: Clock): Promise<void> {
  while (rows.hasUncheckedRows) {
    await pause(clock, STEP_PAUSE_MS);
    await rows.migrateNextRows();
  }
}
