import { EntryFailure } from "../../../state/apply/entry-failure.ts";
import { operationOf, type Operation } from "../../../state/apply/operation.ts";
import type { RowStore } from "../../../storage/backend/store.ts";
import { must } from "../../../lib/base/assert.ts";
import { LargeMap } from "../../../lib/base/large-map.ts";
import { EntryApplier, type EntryApplierOptions } from "../stopped-member/entry-applier.ts";
import { isWithin } from "../../../state/mvcc/key-range.ts";
import { requestOfEntry } from "../../../lib/proto/entry-request.ts";
import type { Entry } from "../../../lib/proto/raft-message.ts";
import type { InternalRaftRequest } from "../../../lib/proto/gen/raft_internal_pb.js";
import type { Survivors } from "./load-survivors.ts";
import type { LostRecord } from "./lost-record.ts";
import { SalvageError } from "./salvage-error.ts";
import { readCorrected, type SalvageSource } from "./salvage-source.ts";
import { touchedKeys } from "./touched-keys.ts";
import { confChangeOfEntry } from "../../../consensus/raft/conf-change.ts";

/** Ends an entry that needs a damaged record. */
class DamagedRecordError extends Error {}

export interface ReplayOptions {
  readonly source: SalvageSource;
  readonly copy: RowStore;
  readonly survivors: Survivors;
  /** The keys whose newest record is lost. */
  readonly lostKeys: LargeMap<LostRecord>;
}

/**
 * Applies the WAL's remaining entries to the copy, up to the first one whose effect depends on lost data. The effects
 * of that entry and of all later ones are unknown, so it returns the keys that they may have changed.
 */
export async function replayEntries(options: ReplayOptions, entries: readonly Entry[]): Promise<LargeMap<true>> {
  const { machine, state } = options.survivors;
  const recordsOf: EntryApplierOptions["recordsOf"] = (keys, rows) => intactRecords(options.source, keys, rows);
  const applier = new EntryApplier({
    machine,
    store: options.copy,
    confState: state.confState,
    sync: false,
    recordsOf,
  });
  let applied = 0;
  for (const entry of entries) {
    const [request, change] = [requestOfEntry(entry), confChangeOfEntry(entry)];
    if (request && dependsOnLostData(options, operationOf(request))) break;
    try {
      if (change) machine.applyConfChange(entry, change);
      // A member skips an entry that it cannot decode.
      else await applier.apply(request ? entry : { ...entry, data: undefined });
    } catch (error) {
      if (error instanceof EntryFailure || error instanceof DamagedRecordError) break;
      throw error;
    }
    applied++;
    await applier.flushIfFull();
  }
  await applier.flush();
  const changed = new LargeMap<true>();
  for (const entry of entries.slice(applied)) addChangedKeys(options.survivors, entry, changed);
  return changed;
}

/** Even a plain write counts if its key is lost, because its version or the later revisions would come out wrong. */
function dependsOnLostData({ survivors, lostKeys }: ReplayOptions, operation: Operation): boolean {
  const { lostRecords, lostSpans, hasLostLeases } = survivors;
  const hasUnknownLoss = hasLostLeases || lostSpans.length > 0 || lostRecords.some(({ key }) => key === undefined);
  if (operation.kind === "lease-revoke") return hasUnknownLoss || lostKeys.size > 0;
  const { compared, written } = touchedKeys(operation);
  return [...compared, ...written].some(
    (range) =>
      hasUnknownLoss ||
      (range.isSingle ? lostKeys.has(range.from) : [...lostKeys.keys()].some((key) => isWithin(range, key))),
  );
}

async function intactRecords(
  source: SalvageSource,
  keys: readonly Uint8Array[],
  rows: readonly Uint8Array[],
): Promise<readonly Uint8Array[]> {
  const records = await readCorrected(
    source,
    rows.map((row, index) => [must(keys[index]), row] as const),
  );
  if (records.some(({ expectedCrc }) => expectedCrc !== undefined)) throw new DamagedRecordError();
  return records.map(({ value }) => value);
}

function addChangedKeys({ machine }: Survivors, entry: Entry, changed: LargeMap<true>): void {
  const request = requestOfEntry(entry);
  const operation = request && operationOf(request);
  if (!operation) return;
  if (operation.kind === "auth" && changesAuth(request)) {
    throw new SalvageError(
      `entry ${String(entry.index)} changes users, roles or the switch for authentication, and follows an entry that ` +
        "needs lost data",
    );
  }
  if (operation.kind === "lease-revoke")
    for (const key of machine.lessor.attachedKeys(operation.request.ID)) changed.set(key, true);
  for (const range of touchedKeys(operation).written) {
    if (range.isSingle) changed.set(range.from, true);
    else
      machine.mvcc.index.scan(range, Infinity, ({ key, isAlive }) => {
        if (isAlive) changed.set(key, true);
      });
  }
}

/** Logins and reads of users and roles also go through the log. */
function changesAuth(request: InternalRaftRequest): boolean {
  const { authenticate, authStatus, authUserGet, authUserList, authRoleGet, authRoleList } = request;
  return !(authenticate ?? authStatus ?? authUserGet ?? authUserList ?? authRoleGet ?? authRoleList);
}
