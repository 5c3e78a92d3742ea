import type { RecoveredState } from "../../apply/state-loader.ts";
import { StateMachine } from "../../apply/state-machine.ts";
import { rowKey } from "../../backend/revision.ts";
import type { Store } from "../../backend/store.ts";
import { must } from "../../base/assert.ts";
import { ExplainedError } from "../../base/explained-error.ts";
import type { NodeId } from "../../base/ids.ts";
import { messageOf } from "../../base/message-of.ts";
import { runToCompletion } from "../../base/slices.ts";
import type { Disk } from "../../ports/disk.ts";
import { hasRequest } from "../../proto/entry-request.ts";
import { decodeEntryRequest } from "../../proto/nested-requests.ts";
import type { Entry } from "../../proto/raft-message.ts";
import { replaySegments } from "../../wal/replay.ts";
import { existingSegments, neededSegments, WalCollector } from "../../wal/wal-contents.ts";
import { DataFolderError, type DataFolder } from "../data-folder.ts";
import { checkLogPositions } from "../safeguards/data-verdict.ts";
import { inspectData } from "../safeguards/inspect-data.ts";
import { loadStore } from "../store/load-store.ts";
import { divergenceOf } from "./source-problem.ts";

const FLUSH_BYTES = 256 * 1024;

/** Placeholder settings. None of them affects which keys an entry writes. */
export const MACHINE_OPTIONS = {
  memberId: 0n,
  quotaBytes: 0,
  maxLearners: 1,
  minLeaseTtlSeconds: 1,
  valueCacheBytes: 0,
  persistLeaseCheckpoints: false,
} as const;

/** The data directory of a stopped member, which is only read. */
export interface StoppedLog {
  readonly disk: Disk;
  readonly folder: DataFolder;
  /** The member's ID, if its store has a readable marker file. */
  readonly selfId: NodeId | undefined;
}

export interface AppliedLog {
  /** The state of the store after the last entry that was applied. */
  readonly machine: StateMachine;
  /**
   * Why the store may now differ from what the cluster acknowledged: the member has diverged, or its WAL was not applied
   * to its end. The WAL may hold the very entry that crashed the member.
   */
  readonly failure: Error | undefined;
}

/**
 * Applies the entries of a stopped member's WAL that its store lacks to `store`, which is a copy of that store. They
 * include entries that are not known to be committed, because the leader may have acknowledged them. The writes are not
 * synced.
 */
export async function applyRemainingLog(source: StoppedLog, store: Store): Promise<AppliedLog> {
  const machine = new StateMachine(MACHINE_OPTIONS);
  const failure = await applyEntries(source, store, machine);
  const divergence = divergenceOf(machine, source.selfId);
  if (divergence === undefined) return { machine, failure };
  return { machine, failure: failure ? explain(`${divergence}, and `, failure) : new ExplainedError(divergence) };
}

async function applyEntries(source: StoppedLog, store: Store, machine: StateMachine): Promise<Error | undefined> {
  const state = await loadStore(store, machine);
  const flush = async (): Promise<void> => {
    const position = { index: machine.consistentIndex, term: machine.term, confState: state.confState };
    await store.write(runToCompletion(machine.seal(position)), { sync: false });
    machine.buffer.onFlushed();
  };
  const entries = await entriesAfter(source, state).catch((cause: unknown) => explain("", cause));
  if (entries instanceof Error) return entries;
  for (const entry of entries) {
    const failure = await applyEntry(store, machine, entry).catch((cause: unknown) =>
      explain(`entry ${String(entry.index)} cannot be applied: `, cause),
    );
    if (failure !== undefined || entry === entries.at(-1) || machine.buffer.bytes >= FLUSH_BYTES) await flush();
    if (failure !== undefined) return failure;
  }
  return undefined;
}

function explain(prefix: string, cause: unknown): Error {
  return new ExplainedError(prefix + messageOf(cause), { cause });
}

async function entriesAfter({ disk, folder }: StoppedLog, state: RecoveredState): Promise<readonly Entry[]> {
  const verdict = await inspectData(disk, folder);
  if (verdict.kind !== "resume" || !verdict.store) return [];
  const position = checkLogPositions(verdict.log, verdict.store, state);
  if (position.kind === "refuse") throw new DataFolderError(position.reason);
  if (position.kind === "installed") return [];
  const segments = neededSegments(folder.wal, await existingSegments(disk, folder.wal), position.marker.index);
  const collector = new WalCollector(position.marker);
  await replaySegments(disk, folder.wal, segments, collector.visit);
  return collector.finish(folder.wal).entries.filter(({ index }) => index > state.index);
}

/**
 * Applies one entry. A membership change is treated as an empty entry, because a restore of the database replaces the
 * members.
 */
export async function applyEntry(store: Store, machine: StateMachine, entry: Entry): Promise<undefined> {
  const request = hasRequest(entry) ? decodeEntryRequest(entry.data) : undefined;
  const applySteps = machine.apply(entry, request, { nowMs: 0, hasWaitingRequest: false });
  for (let step = applySteps.next(); !step.done;) {
    const rows = typeof step.value === "object" ? await store.getMany(step.value.map(rowKey)) : undefined;
    step = applySteps.next(rows?.map((row) => must(row, "every record in the index exists in the store")));
  }
  return undefined;
}
