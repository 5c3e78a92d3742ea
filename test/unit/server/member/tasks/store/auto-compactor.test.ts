import { describe, expect, test, vi } from "vitest";
import { AutoCompactor, type AutoCompaction } from "#/server/member/tasks/store/auto-compactor.ts";
import type { IndexMemory } from "#/server/state/apply/index-memory.ts";
import { Quota } from "#/server/state/apply/quota.ts";
import { SizeAccounting } from "#/server/storage/backend/size-accounting.ts";
import { AlarmType } from "#/server/lib/proto/gen/rpc_pb.js";
import { TestLeadership } from "#/test/support/members/test-leadership.ts";
import type { Command } from "#/server/member/tasks/command.ts";
import type { Replica } from "#/server/member/data-dir/replica.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const MINUTE_MS = 60_000;
const QUOTA_BYTES = 10_000_000;

/** Sets up a member whose revision the test controls, and records the revisions that it compacts to. */
function setUp(policy: AutoCompaction, isLeader = true) {
  const clock = new ManualClock();
  const leadership = new TestLeadership();
  leadership.update(1n, isLeader, 0);
  const mvcc = { currentRevision: 1, compactRevision: 0 };
  const compacted: number[] = [];
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const propose = vi.fn((command: Command): Promise<unknown> => {
    compacted.push(Number(command.compaction?.revision));
    mvcc.compactRevision = compacted.at(-1);
    return Promise.resolve();
  });
  const [sizes, memory, alarms] = [new SizeAccounting(), { usedBytes: 0, limitBytes: 100 }, new Set<AlarmType>()];
  const quota = new Quota(sizes, QUOTA_BYTES, memory as IndexMemory);
  const replica = { machine: { mvcc, quota, alarms } } as unknown as Replica;
  const archive: { revision?: number } = {};
  const archivedRevision = () => archive.revision;
  const compactor = new AutoCompactor({ policy, replica, leadership, clock, logger, propose, archivedRevision });
  return { clock, mvcc, compacted, compactor, leadership, propose, logger, archive, sizes, memory, alarms };
}

test("in revision mode, the leader checks every five minutes and retains the configured number of revisions", () => {
  const { clock, mvcc, compacted } = setUp({ mode: "revision", retention: 1000 });
  mvcc.currentRevision = 900;
  clock.advance(5 * MINUTE_MS);
  expect(compacted).toEqual([]);
  mvcc.currentRevision = 2500;
  clock.advance(5 * MINUTE_MS);
  expect(compacted).toEqual([1500]);
  clock.advance(20 * MINUTE_MS);
  expect(compacted).toEqual([1500]);
});

test("in periodic mode, the leader compacts once per period and retains one period of history", () => {
  const { clock, mvcc, compacted } = setUp({ mode: "periodic", retentionMs: 10 * MINUTE_MS });
  for (let minute = 1; minute <= 40; minute++) {
    mvcc.currentRevision = 100 * minute;
    clock.advance(MINUTE_MS);
  }
  // At minutes 11, 21 and 31, it compacts to the revision from ten minutes earlier.
  expect(compacted).toEqual([100, 1100, 2100]);
});

test("with a long period, the leader compacts every hour to the revision from one period earlier", () => {
  const { clock, mvcc, compacted } = setUp({ mode: "periodic", retentionMs: 180 * MINUTE_MS });
  for (let minute = 1; minute <= 310; minute++) {
    mvcc.currentRevision = minute + 1;
    clock.advance(MINUTE_MS);
  }
  expect(compacted.length).toBe(3);
  expect(Math.max(...compacted)).toBeLessThanOrEqual(310 - 180 + 1);
});

test("beside a client that compacts every five minutes, as kube-apiserver does, the leader proposes nothing", () => {
  const { clock, mvcc, compacted } = setUp({ mode: "periodic", retentionMs: 60 * MINUTE_MS });
  for (let minute = 1; minute <= 200; minute++) {
    mvcc.currentRevision = 100 * minute;
    if (minute % 5 === 0) mvcc.compactRevision = 100 * (minute - 5);
    clock.advance(MINUTE_MS);
  }
  expect(compacted).toEqual([]);
});

test("a follower does not compact, but samples revisions for when it becomes leader", () => {
  const { clock, mvcc, compacted, leadership } = setUp({ mode: "periodic", retentionMs: 10 * MINUTE_MS }, false);
  for (let minute = 1; minute <= 25; minute++) {
    mvcc.currentRevision = 100 * minute;
    clock.advance(MINUTE_MS);
  }
  expect(compacted).toEqual([]);
  leadership.update(2n, true, 0);
  for (let minute = 26; minute <= 31; minute++) {
    mvcc.currentRevision = 100 * minute;
    clock.advance(MINUTE_MS);
  }
  expect(compacted).toEqual([2100]);
});

test("a compaction that fails is logged, and proposed again at the next check", async () => {
  const { clock, mvcc, compacted, propose, logger } = setUp({ mode: "revision", retention: 10 });
  mvcc.currentRevision = 12;
  propose.mockRejectedValueOnce(new Error("timeout"));
  for (let checks = 0; checks < 3; checks++) {
    clock.advance(5 * MINUTE_MS);
    await new Promise(setImmediate);
  }
  expect([propose.mock.calls.length, compacted]).toEqual([2, [2]]);
  expect(logger.warn.mock.calls).toEqual([["failed auto compaction", { revision: 2, error: "Error: timeout" }]]);
  expect(logger.info.mock.calls).toEqual([["completed auto compaction", { revision: 2 }]]);
});

test("nothing is compacted while the retention covers the whole history, or after a stop", () => {
  const { clock, mvcc, compacted, compactor } = setUp({ mode: "revision", retention: 10 });
  mvcc.currentRevision = 11;
  clock.advance(5 * MINUTE_MS);
  mvcc.currentRevision = 100;
  compactor.stop();
  clock.advance(5 * MINUTE_MS);
  expect(compacted).toEqual([]);
});

describe.each<[AutoCompaction, number]>([
  [{ mode: "periodic", retentionMs: 60 * MINUTE_MS }, 1000],
  [{ mode: "revision", retention: 100 }, 900],
])("with the policy %j and an archive that has stopped", (policy, due) => {
  /** Runs for three hours at revision 1000, while the archive ends at revision 50. */
  function setUpWaiting(isLeader = true) {
    const member = setUp(policy, isLeader);
    member.archive.revision = 50;
    member.mvcc.currentRevision = 1000;
    member.clock.advance(187 * MINUTE_MS);
    return member;
  }

  test("the leader compacts only what the archive has, and follows it within a second", () => {
    const { clock, compacted, archive, logger } = setUpWaiting();
    expect(compacted).toEqual([50]);
    const fields = { revision: due, "archived-revision": 50 };
    expect(logger.info).toHaveBeenCalledWith("auto compaction waits for the archive", fields);
    for (const revision of [400, 5000]) {
      archive.revision = revision;
      clock.advance(1000);
    }
    expect([compacted, logger.warn.mock.calls]).toEqual([[50, 400, due], []]);
  });

  test.each<[string, (member: ReturnType<typeof setUp>) => unknown]>([
    ["the store fills half of the quota", ({ sizes }) => sizes.addRows(QUOTA_BYTES / 2)],
    ["the index fills half of its limit", ({ memory }) => (memory.usedBytes = 50)],
    ["a member raises NOSPACE", ({ alarms }) => alarms.add(AlarmType.NOSPACE)],
  ])("the wait ends within a second, with a warning, when %s", (_, change) => {
    const member = setUpWaiting();
    change(member);
    member.clock.advance(1000);
    expect(member.compacted).toEqual([50, due]);
    expect(member.logger.warn.mock.calls).toEqual([[expect.any(String), { revision: due, "archived-revision": 50 }]]);
  });

  test("free pages do not end the wait, but the end of the archive does", () => {
    const { clock, compacted, sizes, archive } = setUpWaiting();
    sizes.addRows(0.7 * QUOTA_BYTES);
    sizes.removeRow(0.7 * QUOTA_BYTES);
    clock.advance(MINUTE_MS);
    expect(compacted).toEqual([50]);
    delete archive.revision;
    clock.advance(1000);
    expect(compacted).toEqual([50, due]);
  });

  test("a new leader continues the wait, and ends it without waiting for its next compaction", () => {
    const { clock, compacted, leadership, memory } = setUpWaiting(false);
    leadership.update(2n, true, 0);
    clock.advance(1000);
    expect(compacted).toEqual([50]);
    memory.usedBytes = 50;
    clock.advance(1000);
    expect(compacted).toEqual([50, due]);
  });

  test("a deferred compaction that fails is proposed again after ten seconds", () => {
    const { clock, compacted, propose, memory } = setUpWaiting();
    propose.mockClear().mockRejectedValueOnce(new Error("timeout"));
    memory.usedBytes = 50;
    clock.advance(10_000);
    expect([propose.mock.calls.length, compacted]).toEqual([1, [50]]);
    clock.advance(1000);
    expect(compacted).toEqual([50, due]);
  });

  test("a member that has stopped drops its deferred compaction", () => {
    const { clock, compacted, compactor, archive } = setUpWaiting();
    compactor.stop();
    archive.revision = 5000;
    clock.advance(MINUTE_MS);
    expect(compacted).toEqual([50]);
  });
});
