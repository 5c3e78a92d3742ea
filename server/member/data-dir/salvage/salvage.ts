import { ALL_BUCKETS, splitBucketKey } from "../../../storage/backend/buckets.ts";
import type { CopiedRows, SurvivingRow } from "../../../storage/backend/damaged-rows.ts";
import { decodeRevision } from "../../../storage/backend/revision.ts";
import type { RowStore } from "../../../storage/backend/store.ts";
import { byteString } from "../../../lib/base/byte-string.ts";
import type { Index } from "../../../lib/base/ids.ts";
import { refusedSourceError } from "../restore/restore-stopped-member.ts";
import { divergenceOf, type StoppedMember } from "../stopped-member/stopped-member.ts";
import { decodeRecord } from "../../../state/mvcc/record-codec.ts";
import { DamageError, type Damage } from "../../../lib/ports/damage-error.ts";
import type { Entry } from "../../../lib/proto/raft-message.ts";
import type { SnapshotRow } from "../../../storage/snapshot/snapshot-file.ts";
import { WalError } from "../../../storage/wal/wal-error.ts";
import { initialState, type BootstrapState } from "../bootstrap/bootstrap.ts";
import { RestoreError, restoreRows, type RestoreTarget } from "../restore/restore-snapshot.ts";
import { EMPTY_ORIGIN } from "../safeguards/data-origin.ts";
import { readLogIdentity, readStoreIdentity, separateWalFolder } from "../safeguards/identity-marker.ts";
import { lostCurrentRecords, selectKeys, type Dropped, type Selection } from "./dropped-data.ts";
import { entriesAfter } from "./entries-after.ts";
import { loadSurvivors, type Survivors } from "./load-survivors.ts";
import { replayEntries } from "./replay-entries.ts";
import { SalvageError } from "./salvage-error.ts";
import { survivingRows, type SalvageSource } from "./salvage-source.ts";

export interface SalvageOptions extends StoppedMember {
  readonly source: SalvageSource;
  /** Opens an empty temporary store, which the caller closes and removes. */
  readonly openScratch: () => Promise<RowStore>;
  /** Whether the result is the same member of the same cluster, and not a member of the target's new cluster. */
  readonly keepsIdentity: boolean;
  /** Whether to salvage a member that has diverged. */
  readonly acceptsProblems: boolean;
}

/** The differences between a salvaged data directory and its source. */
export interface SalvageReport {
  readonly dropped: readonly Dropped[];
  readonly corrected: readonly Damage[];
  /** The divergence that was accepted, if any. */
  readonly problem: string | undefined;
}

/** A copy of the readable rows, and the entries that must be applied to it. */
interface Basis {
  readonly copy: RowStore;
  readonly corrected: readonly Damage[];
  readonly survivors: Survivors;
  readonly entries: readonly Entry[];
}

/**
 * Creates a data directory with the current value of every key for which a damaged one can prove that value. It keeps
 * no history. `target.bumpRevision` is added to the highest revision that the source may have reached.
 */
export async function salvage(options: SalvageOptions, target: RestoreTarget): Promise<SalvageReport> {
  const { source } = options;
  const { copy, corrected, survivors, entries } = await chooseBasis(options);
  const lostCurrent = lostCurrentRecords(survivors);
  const unapplied = await replayEntries({ source, copy, survivors, lostKeys: lostCurrent }, entries);
  const selection = selectKeys(survivors, lostCurrent, unapplied);
  const { lostSpans, machine } = survivors;
  const problem = divergenceOf(options, machine);
  if (problem !== undefined && !options.acceptsProblems) throw refusedSourceError(problem);
  const highest = lostSpans.reduce((newest, { to }) => Math.max(newest, to), machine.mvcc.currentRevision);
  const skippedEntries = (entries.at(-1)?.index ?? machine.consistentIndex) - machine.consistentIndex;
  const bumpRevision = target.bumpRevision + highest + skippedEntries - selection.lastKeptRevision;
  const identity = options.keepsIdentity ? await keptIdentity(options, survivors) : undefined;
  await restoreRows(
    { ...target, bumpRevision, identity },
    keptRows(source, copy, survivors, selection),
    options.folder.root,
  );
  return { dropped: selection.dropped, corrected: [...corrected, ...survivors.corrected], problem };
}

/**
 * Starts from the store. If its damage has an unknown extent and the WAL still begins with the cluster's first entry,
 * starts from an empty store instead, which loses nothing.
 */
async function chooseBasis(options: SalvageOptions): Promise<Basis> {
  await checkWalOwner(options);
  const copy = await options.openScratch();
  const fromStore = await options.source
    .copyRows(copy)
    .then((copied) => loadBasis(options, copy, copied))
    .catch(toSalvageError);
  if (fromStore instanceof SalvageError) {
    const fromWal = await basisFromWal(options, 1);
    if (!fromWal) throw fromStore;
    return fromWal;
  }
  if (isLossKnown(fromStore.survivors)) return fromStore;
  return (await basisFromWal(options, fromStore.survivors.state.index)) ?? fromStore;
}

/** Returns an empty store with the whole WAL, if the WAL has every write up to `index`. */
async function basisFromWal(options: SalvageOptions, index: Index): Promise<Basis | undefined> {
  // A restored cluster's WAL also begins with entry 1, but lacks the snapshot's keys and users. A marker file that a
  // start has re-created does not show the restore, and has no origin.
  if (options.owner?.origin !== EMPTY_ORIGIN) return undefined;
  const empty = await options.openScratch();
  const basis = await loadBasis(options, empty, { lost: [], corrected: [] }).catch(toSalvageError);
  return basis instanceof SalvageError || basis.entries.length < index ? undefined : basis;
}

async function loadBasis(options: SalvageOptions, copy: RowStore, { lost, corrected }: CopiedRows): Promise<Basis> {
  const { disk, folder, storeFolder, owner, source } = options;
  const survivors = await loadSurvivors(source, copy, lost);
  const { index, term } = survivors.state;
  if (index < (owner?.bornAt ?? 0)) throw new SalvageError(`${storeFolder} has lost the data that it began with`);
  const position = { index, term, isFreshSnapshot: index === owner?.bornAt };
  return { copy, corrected, survivors, entries: await entriesAfter(disk, folder.wal, position) };
}

/** Another member may have taken over a WAL folder outside the data directory. */
async function checkWalOwner({ disk, folder, owner }: SalvageOptions): Promise<void> {
  if (separateWalFolder(owner) === undefined) return;
  const found = await readLogIdentity(disk, folder.wal).catch(() => undefined);
  if (!found || found.logId === owner?.logId) return;
  throw new SalvageError(
    `the WAL in ${folder.wal} belongs to another data directory`,
    "Put this directory's WAL back there, or restore a snapshot",
  );
}

/** Other members would take the result for their old peer, although it has another log. */
async function keptIdentity({ disk, storeFolder }: SalvageOptions, { machine }: Survivors): Promise<BootstrapState> {
  const identity = await readStoreIdentity(disk, storeFolder);
  const [member, other] = machine.membership.members;
  if (!identity || member?.id !== identity.selfId || other)
    throw new RestoreError("--keep-identity needs the data directory of a cluster's only member");
  return initialState(identity, [member]);
}

function isLossKnown({ lostRecords, lostSpans, hasLostLeases }: Survivors): boolean {
  return !hasLostLeases && lostSpans.length === 0 && lostRecords.every(({ key }) => key !== undefined);
}

/** Converts the errors that damage causes, and throws all others. */
function toSalvageError(error: unknown): SalvageError {
  if (error instanceof SalvageError) return error;
  if (error instanceof DamageError) return new SalvageError(`${error.damage.file}: ${error.damage.reason}`);
  if (!(error instanceof WalError)) throw error;
  return new SalvageError(
    `any key may have a newer value in the part of the WAL that cannot be read (${error.message})`,
    "Restore a snapshot. If the store is intact, --skip-hash-check instead of --salvage restores the store's last " +
      "state without the later writes",
  );
}

async function* keptRows(
  source: SalvageSource,
  copy: RowStore,
  { machine, lostRecords }: Survivors,
  { droppedKeys }: Selection,
): AsyncGenerator<readonly SnapshotRow[]> {
  let expectedLosses = lostRecords.length;
  const isKept = ({ key: storeKey, value, expectedCrc }: SurvivingRow): boolean => {
    if (splitBucketKey(storeKey).bucket !== "key") return true;
    const revision = decodeRevision(storeKey, 1);
    if (expectedCrc !== undefined && --expectedLosses < 0)
      throw new RestoreError(
        "a record became unreadable during the salvage: copy the data directory to another disk first",
      );
    if (!revision || revision.isTombstone || expectedCrc !== undefined) return false;
    const key = byteString(decodeRecord(value).key);
    const newest = machine.mvcc.index.get(key)?.newest();
    return !droppedKeys.has(key) && newest?.main === revision.main && newest.sub === revision.sub;
  };
  for await (const rows of survivingRows(source, copy, ALL_BUCKETS))
    yield rows.filter(isKept).map(({ key, value }) => ({ ...splitBucketKey(key), value }));
}
