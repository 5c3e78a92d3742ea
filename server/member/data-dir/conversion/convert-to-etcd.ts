import { StateMachine } from "../../../state/apply/state-machine.ts";
import type { Store } from "../../../storage/backend/store.ts";
import { DataFolderError } from "../data-folder-error.ts";
import { checkDataFolder } from "../prepare-data-folder.ts";
import { EntryApplier, MACHINE_OPTIONS } from "../stopped-member/entry-applier.ts";
import { isUndecodable } from "../../../lib/proto/entry-request.ts";
import { AlarmType } from "../../../lib/proto/gen/rpc_pb.js";
import { EntryType, type Entry } from "../../../lib/proto/raft-message.ts";
import { confStateAfter } from "../../../consensus/raft/change-members.ts";
import { confChangeOfEntry } from "../../../consensus/raft/conf-change.ts";
import { readLogTail, type ShortLog } from "../../../storage/wal/log-tail.ts";
import { SEGMENT_BYTES } from "../../../storage/wal/wal.ts";
import { EMPTY_CONF_STATE } from "../bootstrap/first-start.ts";
import type { DataFolder } from "../data-folder.ts";
import type { OpenStore } from "../recovered.ts";
import { checkLogPositions, type FoundLog, type FoundStore } from "../safeguards/data-verdict.ts";
import { hasDivergenceMarker } from "../safeguards/divergence-marker.ts";
import { inspectData } from "../safeguards/inspect-data.ts";
import { removalMarkerPath } from "../safeguards/removal-marker.ts";
import { loadStore } from "../store/load-store.ts";
import { continuedLog, stageLog } from "./continued-log.ts";
import { writeConversionMarker, type Conversion } from "./conversion-marker.ts";
import { discardUncommitted } from "./staged-files.ts";
import { checkSpace } from "./conversion-space.ts";
import { compatibilityFor, dataRelease } from "./data-release.ts";
import { findEtcdObstacle } from "./etcd-obstacles.ts";
import { etcdNeeds, findUnmetNeed, type EtcdNeeds, type EtcdTarget } from "./etcd-target.ts";
import { finishConversion } from "./finish-conversion.ts";
import { stageEtcdDatabase, type StageOptions } from "./stage-etcd-database.ts";

/** At its start, etcd allocates the rest of the current WAL segment and all of the next one. */
const PREALLOCATED_SEGMENTS = 2;
/** The member's flags are unknown. It checked its limit of learners before a proposal, and 2 s is the default TTL. */
const REPLAY_OPTIONS = { ...MACHINE_OPTIONS, maxLearners: Infinity, minLeaseTtlSeconds: 2 };

export interface ToEtcdOptions extends StageOptions {
  readonly walSegmentBytes?: number;
  readonly openStore: OpenStore;
  readonly freeBytes: (folder: string) => Promise<number>;
  /** The conversion is refused if this etcd would not start, or not accept writes. */
  readonly target?: EtcdTarget;
  /** Called when all files are staged, before the commit point. */
  readonly onStaged?: () => Promise<void>;
}

/** What an administrator must know to start etcd on the converted directory. */
export interface ReturnedMember extends EtcdNeeds {
  readonly learners: number;
  readonly hasAlarms: boolean;
  /** Whether the log ends with entries that it does not record as committed. They may have been acknowledged. */
  readonly hasUncommittedEntries: boolean;
}

/**
 * Turns a stopped member's directory into etcd's, for the same member. The caller holds the locks. It stages etcd's
 * database and a WAL segment beside the store, so Kvorum can still start after any failure before the commit point.
 */
export async function convertToEtcd(options: ToEtcdOptions): Promise<ReturnedMember> {
  const { disk, folder } = options;
  await checkDataFolder(disk, folder);
  const verdict = await inspectData(disk, folder);
  if (verdict.kind !== "resume" || !verdict.store)
    throw cannotReturn(folder, "no member has run on it: check the path, or start etcd on an empty directory");
  await checkMarkerFiles(options);
  const found = { log: verdict.log, store: verdict.store };
  const machine = new StateMachine(REPLAY_OPTIONS);
  let conversion: Conversion;
  let needs: EtcdNeeds;
  let log: ShortLog;
  try {
    ({ needs, log } = await stage(options, found, machine));
    conversion = { to: "etcd", release: compatibilityFor(needs.release), ...(await stageLog(options, log)) };
    await options.onStaged?.();
    await writeConversionMarker(disk, folder, conversion);
  } catch (error) {
    await discardUncommitted(disk, folder);
    throw error;
  }
  await finishConversion(disk, folder, conversion);
  const learners = machine.membership.members.filter(({ isLearner }) => isLearner).length;
  return {
    ...needs,
    learners,
    hasAlarms: [AlarmType.NOSPACE, AlarmType.CORRUPT].some((type) => machine.alarms.has(type)),
    hasUncommittedEntries: log.entries.some(({ index }) => index > log.hardState.commit),
  };
}

interface FoundData {
  readonly log: FoundLog;
  readonly store: FoundStore;
}

/** Stages the database, and returns the log that follows it. */
async function stage(
  options: ToEtcdOptions,
  found: FoundData,
  machine: StateMachine,
): Promise<{ readonly log: ShortLog; readonly needs: EtcdNeeds }> {
  const store = await options.openStore(found.store.folder);
  try {
    const log = await loadForEtcd(options, found, store, machine);
    const needsOf = (bytes: number): EtcdNeeds =>
      etcdNeeds(dataRelease(machine, log.entries), { bytes, records: machine.mvcc.records }, log);
    const bytes = await stageEtcdDatabase(options, store, log, async (maxBytes) => {
      const unmet = findUnmetNeed(needsOf(maxBytes), options.target ?? {});
      if (unmet !== undefined) throw cannotReturn(options.folder, unmet);
      await checkSpace(options, log, { maxBytes, preallocatedWalBytes: PREALLOCATED_SEGMENTS * SEGMENT_BYTES });
    });
    return { log, needs: needsOf(bytes) };
  } finally {
    await store.close();
  }
}

function cannotReturn(folder: DataFolder, reason: string): DataFolderError {
  return new DataFolderError(`data directory ${folder.root} cannot go back to etcd: ${reason}`);
}

/** etcd would ignore these files, and take part in elections. */
async function checkMarkerFiles({ disk, folder }: ToEtcdOptions): Promise<void> {
  const advice = "add an etcd with an empty data directory in its place";
  if (await hasDivergenceMarker(disk, folder))
    throw cannotReturn(folder, `it holds writes that its primary has lost: remove the member, and ${advice}`);
  if (!(await disk.exists(removalMarkerPath(folder.member)))) return;
  throw cannotReturn(
    folder,
    `other members have reported that this member was removed: ${advice}. If it is still a member, run it with ` +
      `Kvorum until it has deleted ${removalMarkerPath(folder.member)}, which takes a minute`,
  );
}

/** Loads the store into `machine`, and returns the log that follows it. Throws if etcd cannot continue from there. */
async function loadForEtcd(
  { disk, folder }: ToEtcdOptions,
  found: FoundData,
  store: Store,
  machine: StateMachine,
): Promise<ShortLog> {
  const state = await loadStore(store, machine);
  const position = checkLogPositions(found.log, found.store, state);
  if (position.kind === "refuse") throw cannotReturn(folder, position.reason);
  const tail = await readLogTail(disk, folder.wal, state.index);
  const storedLog = continuedLog(folder, found.log.contents, state, tail);
  const undecodable = storedLog.entries.find(isUndecodable);
  if (undecodable) {
    throw cannotReturn(
      folder,
      `etcd would crash on entry ${String(undecodable.index)}, which cannot be decoded: start the member with Kvorum, ` +
        "wait until it has caught up, stop it, and convert again",
    );
  }
  if (findEtcdObstacle(machine, storedLog) === undefined) return storedLog;
  const log = await applyMembershipChanges(store, machine, storedLog);
  const obstacle = findEtcdObstacle(machine, log);
  if (obstacle !== undefined) throw cannotReturn(folder, obstacle);
  return log;
}

/**
 * Applies the log up to its last committed membership change, as the member's next start would. Returns the rest of the
 * log, which is left to etcd.
 */
async function applyMembershipChanges(store: Store, machine: StateMachine, log: ShortLog): Promise<ShortLog> {
  const isCommittedChange = ({ index, type }: Entry): boolean =>
    index <= log.hardState.commit && type !== EntryType.Normal;
  const count = 1 + log.entries.findLastIndex(isCommittedChange);
  if (count === 0) return log;
  const applier = new EntryApplier({ machine, store, confState: log.snapshot.confState, sync: true });
  for (const entry of log.entries.slice(0, count)) {
    await applier.flushIfFull();
    machine.terms.record(entry);
    const change = confChangeOfEntry(entry);
    if (change) {
      const { effective } = machine.applyConfChange(entry, change);
      applier.confState = confStateAfter(applier.confState ?? EMPTY_CONF_STATE, effective);
    } else await applier.apply(entry);
  }
  await applier.flush();
  const snapshot = { index: machine.consistentIndex, term: machine.term, confState: applier.confState };
  return { ...log, snapshot, entries: log.entries.slice(count) };
}
