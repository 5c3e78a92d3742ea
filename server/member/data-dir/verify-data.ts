import type { VerifyPosition, VerifyStep } from "../../storage/backend/verification.ts";
import type { Slices } from "../../lib/base/slices.ts";
import { keyOfRevision } from "../../state/mvcc/key-of-revision.ts";
import { damageOf, printableKey, type Damage } from "../../lib/ports/damage-error.ts";
import type { Disk } from "../../lib/ports/disk.ts";
import { verifyWal } from "../../storage/wal/verify-wal.ts";
import type { DataFolder } from "./data-folder.ts";
import type { Replica } from "./replica.ts";
import { readLogIdentity, readStoreIdentity } from "./safeguards/identity-marker.ts";

export interface DataVerifyOptions {
  readonly disk: Disk;
  readonly folder: DataFolder;
  readonly replica: Replica;
  readonly from: VerifyPosition | undefined;
  /** Receives each step. It may delay the next one, or reject to end the pass. */
  readonly onStep: (step: VerifyStep) => Promise<void>;
}

/**
 * Runs one pass over everything that a running member would need for a restart: the store, the WAL and the marker
 * files. Damage goes to `onStep`. The pass rejects if it cannot read a file for any other reason.
 */
export async function verifyData({ disk, folder, replica, from, onStep }: DataVerifyOptions): Promise<void> {
  const { store, storeFolder, machine } = replica;
  const position: VerifyPosition = from?.part === "wal" ? from : { part: "wal", at: 0 };
  const reportDamage = async (error: unknown): Promise<void> => {
    const damage = damageOf(error);
    if (!damage) throw error;
    await onStep({ position, bytes: 0, damage: [damage] });
  };
  try {
    for await (const step of store.verify({ from, lastRevision: machine.mvcc.currentRevision })) await onStep(step);
  } catch (error) {
    await reportDamage(error);
  }
  await readStoreIdentity(disk, storeFolder).catch(reportDamage);
  await readLogIdentity(disk, folder.wal).catch(reportDamage);
  const damage = await verifyWal({
    disk,
    folder: folder.wal,
    from: position.at,
    beforeRead: (at, bytes) => onStep({ position: { part: "wal", at }, bytes, damage: [] }),
  });
  if (damage) await onStep({ position, bytes: 0, damage: [damage] });
}

/** Adds the key to damage whose revision is known. The key comes from the index, since the record cannot be trusted. */
export function* withKey(damage: Damage, { machine }: Replica): Slices<Damage> {
  const { revision, subRevision = 0 } = damage;
  const key = revision === undefined ? undefined : yield* keyOfRevision(machine.mvcc.index, revision, subRevision);
  return key === undefined ? damage : { ...damage, key: printableKey(key) };
}
