import { acknowledgedPuts, type Call, type History } from "./history.ts";

/** A key that the cluster holds after a fault. */
export interface StoredKey {
  readonly modRevision: number;
  readonly version: number;
}

/**
 * Describes each lost or repeated write, stale read, and missed or repeated watch event in a history.
 *
 * @param stored The history's keys by the number of their put, read after the clients have stopped.
 * @param allCalls The calls of all programs. A read must reflect every response that any client has had before.
 */
export function safetyViolations(
  history: History,
  stored: ReadonlyMap<number, StoredKey>,
  allCalls: readonly Call[],
): readonly string[] {
  return [...wrongWrites(history, stored), ...staleReads(history, allCalls), ...wrongWatches(history, stored)];
}

function* wrongWrites(history: History, stored: ReadonlyMap<number, StoredKey>): Generator<string> {
  for (const [number, { version }] of stored) if (version !== 1) yield `put ${number} was applied ${version} times`;
  for (const { number, revision } of acknowledgedPuts(history)) {
    const key = stored.get(number);
    if (key === undefined) yield `put ${number} was acknowledged and is lost`;
    else if (key.version === 1 && key.modRevision !== revision)
      yield `put ${number} was acknowledged at revision ${revision}, and is stored at ${key.modRevision}`;
  }
}

function* staleReads({ calls }: History, allCalls: readonly Call[]): Generator<string> {
  const responses = allCalls.toSorted((a, b) => a.atMs - b.atMs);
  const reads = calls.filter(({ kind, error }) => kind === "get" && error === undefined);
  let [next, known] = [0, 0];
  for (const { number, startMs, revision = 0, isKeyMissing } of reads.toSorted((a, b) => a.startMs - b.startMs)) {
    while ((responses[next]?.atMs ?? Infinity) < startMs) known = Math.max(known, responses[next++]?.revision ?? 0);
    if (revision < known) yield `get ${number} read revision ${revision} after a response with ${known}`;
    else if (isKeyMissing === true) yield `get ${number} did not find an acknowledged key`;
  }
}

/** A watch may lag behind the last puts, but its events must be the start of the stored revisions. */
function* wrongWatches({ holders }: History, stored: ReadonlyMap<number, StoredKey>): Generator<string> {
  const revisions = [...stored.values()].map(({ modRevision }) => modRevision).toSorted((a, b) => a - b);
  for (const [holder, { events, watchError }] of holders.entries()) {
    const wrong = events.findIndex(({ revision }, index) => revision !== revisions[index]);
    if (wrong >= 0) yield `watch ${holder} got revision ${events[wrong]?.revision} instead of ${revisions[wrong]}`;
    if (watchError !== undefined) yield `watch ${holder} ended: ${watchError}`;
  }
}
