import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Entry } from "#/server/lib/proto/raft-message.ts";
import { Wal } from "#/server/storage/wal/wal.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";

const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
const OPTIONS = { metadata: Uint8Array.of(1), segmentBytes: 600 };

const entry = (index: number, term: number): Entry => ({ type: 0, term, index, data: new Uint8Array(100).fill(term) });

/** Writes what a follower would: appends, overwrites by new leaders, commits and received snapshots. */
async function writeHistory(wal: Wal, steps: readonly (readonly [kind: string, count: number])[]) {
  const log: (Entry | undefined)[] = [undefined];
  let [term, commit] = [1, 0];
  for (const [kind, count] of [...steps, ["append", 1], ["commit", Infinity]] as const) {
    if (kind === "commit") commit = Math.min(commit + count, log.length - 1);
    if (kind === "overwrite" || kind === "snapshot") term++;
    if (kind === "overwrite") log.length = Math.max(commit + 1, log.length - count);
    if (kind === "snapshot") {
      log.length = commit + 1;
      log.length = (commit += count) + 1;
    }
    const length = kind === "append" || kind === "overwrite" ? count : 0;
    const entries = Array.from({ length }, (_, n) => entry(log.length + n, term));
    log.push(...entries);
    const snapshot = kind === "snapshot" ? { index: commit, term, confState } : undefined;
    await wal.append({ entries, snapshot, hardState: { term, vote: 0n, commit }, sync: true });
  }
  await wal.append({ entries: [], snapshot: { index: commit, term, confState }, sync: true });
  return log;
}

test("a cursor gives only committed entries from any start, and fails where a snapshot has replaced them", async () => {
  const step = fc.tuple(
    fc.constantFrom("append", "append", "overwrite", "commit", "snapshot"),
    fc.integer({ min: 1, max: 6 }),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 12 }), async (steps) => {
      const wal = await Wal.create(new SimulatedDisk(), "/wal", OPTIONS);
      const log = await writeHistory(wal, steps);
      const last = log.length - 1;
      await wal.releaseBelow(last, 1);
      for (let first = 1; first <= last; first++) {
        const [cursor, read] = [wal.cursor(first), [] as Entry[]];
        const readAll = async () => {
          while (first + read.length <= last) read.push(...(await cursor.read(last, 300)));
        };
        const hasFailed = await readAll().then(
          () => false,
          () => true,
        );
        expect(read).toEqual(log.slice(first, first + read.length));
        expect(hasFailed).toBe(log.slice(first).includes(undefined));
      }
    }),
    { numRuns: 60 },
  );
});

test("a start deletes the retained segments that do not directly precede the live ones", async () => {
  const disk = new SimulatedDisk();
  const wal = await Wal.create(disk, "/wal", OPTIONS);
  const log = await writeHistory(
    wal,
    Array.from({ length: 5 }, () => ["append", 6] as const),
  );
  const from = { index: log.length - 1, term: 1 };
  await wal.releaseBelow(from.index, 1);
  await wal.close();
  const listRetained = async () => (await disk.list("/wal")).filter((name) => name.endsWith(".retained"));
  const retained = await listRetained();
  await disk.remove(`/wal/${retained[1]}`);
  await Wal.open(disk, "/wal", { from });
  expect([retained.length, await listRetained()]).toEqual([5, retained.slice(2)]);
});
