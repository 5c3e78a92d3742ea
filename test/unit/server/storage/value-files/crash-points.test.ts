import { expect, test } from "vitest";
import { decodeRevision } from "#/server/storage/backend/revision.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { TEST_SEED } from "#/test/support/harness/test-seed.ts";
import { readAll, record, recordKey, RECORDS, settle, StoreMachine } from "./store-machine.ts";

const BATCHES = 14;

/** The revisions that a store must hold after a crash: those before the batch in progress, or those after it. */
interface Expected {
  before: readonly number[];
  after: readonly number[];
}

const lengthOf = (revision: number): number => 50 + ((revision * 131) % 500);

/** Writes random batches, each of which adds and deletes records, and defragments now and then. */
async function runWorkload(machine: StoreMachine, expected: Expected, seed: number, batches: number): Promise<void> {
  const random = seededRandom(seed);
  const store = await machine.open();
  for (let batch = 1; batch <= batches; batch++) {
    const last = expected.before.at(-1) ?? 0;
    const added = Array.from({ length: 1 + random.below(8) }, (_, index) => last + 1 + index);
    const deleted = expected.before.filter(() => random.below(4) === 0);
    expected.after = [...expected.before.filter((revision) => !deleted.includes(revision)), ...added];
    const puts = added.map((revision) => ({ key: recordKey(revision), value: record(revision, lengthOf(revision)) }));
    const deletions = deleted.map((revision) => ({ key: recordKey(revision), value: undefined }));
    await store.write([...puts, ...deletions], { sync: true });
    expected.before = expected.after;
    if (batch % 10 === 0) await store.compact();
  }
}

/** Runs the workload until the process stops before its nth call. Returns that call, or undefined if it has fewer. */
async function crashAt(machine: StoreMachine, expected: Expected, calls: number, batches = BATCHES) {
  let remaining = calls;
  let crash: string | undefined;
  machine.beforeIo = (operation, path) => {
    if (--remaining > 0) return undefined;
    crash ??= `${operation} ${path.endsWith(".val") ? "file" : path}`;
    return new Promise<void>(() => {});
  };
  void runWorkload(machine, expected, TEST_SEED, batches).catch((error: unknown) => machine.failures.push(error));
  await settle();
  machine.beforeIo = () => undefined;
  return crash;
}

/** Checks that the store holds one of the expected states, and makes that state the expected one. */
async function checkRecords(machine: StoreMachine, expected: Expected): Promise<void> {
  const store = await machine.open();
  const rows = await readAll(store.scan(RECORDS));
  const revisions = rows.map(([key]) => decodeRevision(key, 1).main);
  expect([expected.before, expected.after]).toContainEqual(revisions);
  const isIntact = rows.every(([, value], index) => {
    const revision = revisions[index];
    return Buffer.compare(value, record(revision, lengthOf(revision))) === 0;
  });
  expect(isIntact).toBe(true);
  expected.before = expected.after = revisions;
  await store.close();
}

async function checkNoSpaceIsLost(machine: StoreMachine, { before }: Expected): Promise<void> {
  await (await machine.open()).compact();
  const lengths = before.map(lengthOf);
  expect(machine.valueBytes()).toBe(lengths.reduce((sum, length) => sum + length, 0));
}

test.each([
  ["a power failure", true],
  ["a crash of the process, and a power failure after the restart,", false],
])("%s at any call of an append, a collection or a deletion loses nothing", async (_, isPowerCut) => {
  const random = seededRandom(TEST_SEED);
  const crashes = new Set<string>();
  for (let calls = 1; ; calls++) {
    const machine = new StoreMachine();
    const expected: Expected = { before: [], after: [] };
    const crash = await crashAt(machine, expected, calls);
    if (crash === undefined) break;
    crashes.add(crash);
    if (isPowerCut) machine.cutPower(random);
    await checkRecords(machine, expected);
    await crashAt(machine, expected, 1 + random.below(40), 3);
    machine.cutPower(random);
    await checkRecords(machine, expected);
    await checkNoSpaceIsLost(machine, expected);
    expect(machine.failures).toEqual([]);
  }
  const fileCalls = ["open", "write", "datasync", "read", "close", "remove"].map((call) => `${call} file`);
  expect([...crashes]).toEqual(expect.arrayContaining([...fileCalls, "syncFolder /store", "written rows"]));
});
