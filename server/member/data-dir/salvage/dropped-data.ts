import type { RevisionKey } from "../../../storage/backend/revision.ts";
import type { ByteString } from "../../../lib/base/byte-string.ts";
import type { Revision } from "../../../lib/base/ids.ts";
import { LargeMap } from "../../../lib/base/large-map.ts";
import type { KeyHistory } from "../../../state/mvcc/key-history.ts";
import type { LostRecord } from "./lost-record.ts";
import type { Survivors } from "./load-survivors.ts";

/** Something that a salvage leaves out. */
export type Dropped =
  /** A record that cannot be read: a key's newest one, or one that a readable record has replaced. */
  | { readonly kind: "current" | "replaced"; readonly key: ByteString; readonly revision: Revision }
  /** A readable value that lost data may have replaced, or whose lease is lost. */
  | { readonly kind: "doubtful" | "lease"; readonly key: ByteString; readonly revision: Revision }
  /** A key that only an entry of the WAL may have created. */
  | { readonly kind: "unapplied"; readonly key: ByteString }
  /** Records whose keys are unknown. */
  | { readonly kind: "unknown"; readonly from: Revision; readonly to: Revision };

/** The decision about every key. */
export interface Selection {
  readonly dropped: readonly Dropped[];
  /** The existing keys that the new data directory must not have. */
  readonly droppedKeys: LargeMap<true>;
  /** The revision of the newest record that is kept, or 0. */
  readonly lastKeptRevision: Revision;
}

/** Returns the newest lost record of each key that has no newer readable one. */
export function lostCurrentRecords({ machine, lostRecords }: Survivors): LargeMap<LostRecord> {
  const byKey = new LargeMap<LostRecord>();
  for (const record of lostRecords) {
    if (record.key === undefined) continue;
    const newest = byKey.get(record.key) ?? machine.mvcc.index.get(record.key)?.newest();
    if (!newest || isBefore(newest, record)) byKey.set(record.key, record);
  }
  return byKey;
}

/** Decides which keys to leave out. `unapplied` has the keys that entries with an unknown effect may have changed. */
export function selectKeys(
  survivors: Survivors,
  lostCurrent: LargeMap<LostRecord>,
  unapplied: LargeMap<true>,
): Selection {
  const { index } = survivors.machine.mvcc;
  const dropped: Dropped[] = survivors.lostSpans.map((span) => ({ kind: "unknown", ...span }));
  for (const record of survivors.lostRecords) {
    const { key, main: revision } = record;
    if (key === undefined) dropped.push({ kind: "unknown", from: revision, to: revision });
    else dropped.push({ kind: lostCurrent.get(key) === record ? "current" : "replaced", key, revision });
  }
  for (const key of unapplied.keys())
    if (index.get(key)?.isAlive !== true && !lostCurrent.has(key)) dropped.push({ kind: "unapplied", key });
  const droppedKeys = new LargeMap<true>();
  for (const key of lostCurrent.keys()) droppedKeys.set(key, true);
  let lastKeptRevision = 0;
  index.scan({ from: "", to: undefined, isSingle: false }, Infinity, (history) => {
    const { key, isAlive } = history;
    if (!isAlive || droppedKeys.has(key)) return;
    const revision = history.newest().main;
    // The record of an earlier restore's bump has no key.
    const kind = key === "" ? undefined : reasonToDrop(survivors, history, unapplied);
    if (kind) dropped.push({ kind, key, revision });
    if (kind || key === "") droppedKeys.set(key, true);
    else lastKeptRevision = Math.max(lastKeptRevision, revision);
  });
  return { dropped, droppedKeys, lastKeptRevision };
}

function reasonToDrop(
  { machine: { lessor }, doubtfulRevision, hasLostLeases }: Survivors,
  history: KeyHistory,
  unapplied: LargeMap<true>,
): "doubtful" | "lease" | undefined {
  // A transaction puts a key only once, so a lost record of the same revision has not replaced this one.
  if (unapplied.has(history.key) || history.newest().main < doubtfulRevision) return "doubtful";
  const lease = lessor.leaseOf(history.key);
  return hasLostLeases && lease !== 0n && !lessor.lookup(lease) ? "lease" : undefined;
}

function isBefore(a: Pick<RevisionKey, "main" | "sub">, b: Pick<RevisionKey, "main" | "sub">): boolean {
  return a.main < b.main || (a.main === b.main && a.sub < b.sub);
}
