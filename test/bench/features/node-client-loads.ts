import { deepStrictEqual, ok, strictEqual } from "node:assert";
import { must } from "#/server/lib/base/assert.ts";
import type { Entry } from "#/server/client/entry.ts";
import { acquireLock } from "#/server/client/lock.ts";
import type { Feature } from "./feature.ts";
import { seededKeys, type SeededKeys } from "./seeded-keys.ts";

/** Makes one operation, and throws if its result is wrong. */
type Operation = () => Promise<void>;

export const nodeGets = nodeLoad(({ space, entries, random }) => async () => {
  const [key, value] = must(entries[random.below(entries.length)]);
  strictEqual((await space.get(key))?.text, value);
});

export const nodeLists = nodeLoad(({ space, entries }) => async () => {
  checkEntries((await space.list()).entries, entries);
});

/** Reads each put back, so that a lost write fails the run. */
export const nodePuts = nodeLoad(({ space, entries, random }) => async () => {
  const [key, value] = must(entries[random.below(entries.length)]);
  const revision = await space.put(key, value);
  const found = await space.get(key);
  ok(found?.text === value && found.modRevision >= revision, `the put of ${key} is missing`);
});

export const nodeTransactions = nodeLoad(({ space, entries }) => async () => {
  const { found, revision } = await space.transact({
    do: entries.flatMap(([key, value]) => [{ put: key, value }, { get: key }]),
  });
  checkEntries(found, entries);
  ok(found.every(({ modRevision }) => modRevision === revision));
});

/** Writes all keys, and receives their events on a new watch. */
export const nodeWatches = nodeLoad(({ space, entries, write }, writtenAt) => {
  let revision = writtenAt;
  return async () => {
    const watch = space.watch({ fromRevision: revision + 1 });
    const receive = async (): Promise<readonly Entry[]> => {
      const received: Entry[] = [];
      for await (const { changes } of watch) {
        received.push(...changes.flatMap((change) => (change.kind === "put" ? [change.entry] : [])));
        if (received.length >= entries.length) break;
      }
      return received;
    };
    const [received, lastRevision] = await Promise.all([receive(), write()]);
    checkEntries(received, entries);
    revision = lastRevision;
  };
});

export const nodeLocks = nodeLoad(({ client, prefix }) => {
  let holders = 0;
  return async () => {
    await using lock = await acquireLock(client, `${prefix}lock`);
    strictEqual(++holders, 1, "two clients hold the lock");
    deepStrictEqual((await client.kv.range({ key: lock.key })).kvs[0]?.lease, lock.leaseId);
    holders--;
  };
});

/** Runs an operation in this process, on as many stored keys as the row's input says. */
function nodeLoad(prepare: (keys: SeededKeys, writtenAt: number) => Operation): Feature["open"] {
  return async (testbed, row) => {
    const keys = await seededKeys(testbed, row, row.inputSize);
    const operation = prepare(keys, await keys.write());
    const run = async (operations: number) => {
      const startMs = performance.now();
      let remaining = operations;
      const client = async (): Promise<void> => {
        while (remaining-- > 0) await operation();
      };
      await Promise.all(Array.from({ length: row.feature.clients }, client));
      return { seconds: (performance.now() - startMs) / 1000 };
    };
    return { run, close: keys.close };
  };
}

/** Throws unless a list has exactly the expected keys and values. */
export function checkEntries(found: readonly Entry[], expected: SeededKeys["entries"]): void {
  strictEqual(found.length, expected.length);
  for (const [index, [key, value]] of expected.entries())
    ok(found[index]?.key === key && found[index].text === value, `${key} is missing or has a wrong value`);
}
