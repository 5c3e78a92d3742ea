import { EntryFailure } from "../../apply/entry-failure.ts";
import { operationOf, type Operation } from "../../apply/operation.ts";
import { rowKey } from "../../backend/revision.ts";
import type { RowStore } from "../../backend/store.ts";
import { must } from "../../base/assert.ts";
import { LargeMap } from "../../base/large-map.ts";
import { runToCompletion } from "../../base/slices.ts";
import { isWithin } from "../../mvcc/key-range.ts";
import { requestOfEntry } from "../../proto/entry-request.ts";
import { decodeConfChange, decodeConfChangeV2 } from "../../proto/raft-codec-confchange.ts";
import { EntryType, type Entry } from "../../proto/raft-message.ts";
import type { InternalRaftRequest } from "../../proto/gen/raft_internal_pb.js";
import type { Survivors } from "./load-survivors.ts";
import type { LostRecord } from "./lost-record.ts";
import { SalvageError } from "./salvage-error.ts";
import type { SalvageSource } from "./salvage-source.ts";
import { touchedKeys } from "./touched-keys.ts";

const FLUSH_BYTES = 1024 * 1024;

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
  const flush = async (): Promise<void> => {
    const position = { index: machine.consistentIndex, term: machine.term, confState: state.confState };
    await options.copy.write(runToCompletion(machine.seal(position)), { sync: false });
    machine.buffer.onFlushed();
  };
  let applied = 0;
  for (const entry of entries) {
    const request = requestOfEntry(entry);
    if (request && dependsOnLostData(options, operationOf(request))) break;
    const isApplied = await applyEntry(options, entry, request).catch((error: unknown) => {
      if (error instanceof EntryFailure) return false;
      throw error;
    });
    if (!isApplied) break;
    applied++;
    if (machine.buffer.bytes >= FLUSH_BYTES) await flush();
  }
  await flush();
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

/** Returns false if the entry needs a damaged record. Such an entry has changed nothing yet. */
async function applyEntry(
  { source, copy, survivors }: ReplayOptions,
  entry: Entry,
  request: InternalRaftRequest | undefined,
): Promise<boolean> {
  const { type, data } = entry;
  if (type !== EntryType.Normal) {
    survivors.machine.applyConfChange(
      entry,
      type === EntryType.ConfChange ? decodeConfChange(data) : decodeConfChangeV2(data),
    );
    return true;
  }
  const steps = survivors.machine.apply(entry, request, { nowMs: 0, hasWaitingRequest: false });
  for (let step = steps.next(); !step.done;) {
    const keys = typeof step.value === "object" ? step.value.map(rowKey) : undefined;
    const rows = keys && (await copy.getMany(keys)).map((row, index) => [must(keys[index]), must(row)] as const);
    const records = rows && (await source.readRecords(rows));
    if (records?.some(({ expectedCrc }) => expectedCrc !== undefined) === true) return false;
    step = steps.next(records?.map(({ value }) => value));
  }
  return true;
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
