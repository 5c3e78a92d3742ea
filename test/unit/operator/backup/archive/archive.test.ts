import { expect, test } from "vitest";
import { archiveState } from "#/operator/backup/archive/archive-state.ts";
import { findBaseBackup, lastGap, restorableWindows } from "#/operator/backup/archive/coverage.ts";
import { expiredKeys } from "#/operator/backup/archive/expiry.ts";
import { OpenSegment } from "#/operator/backup/archive/open-segment.ts";
import { pointAtTime, resolveTarget } from "#/operator/backup/archive/resolve-target.ts";
import { decodeSegment, encodeRows, encodeSegment } from "#/operator/backup/archive/segment-format.ts";

/**
 * The header of a segment, which is an archive file with the changes of consecutive revisions. Each time mark `[timeMs,
 * revision]` records the cluster's revision at a point in time.
 */
const HEADER = { clusterID: "c1", first: 5, last: 6, marks: [[1000, 6]], leases: { 7: 30 }, authRevision: 1 };
const ROWS = [
  { main: 5, sub: 0, isTombstone: false, record: Buffer.from("a") },
  { main: 5, sub: 1, isTombstone: true, record: Buffer.from("b") },
  { main: 6, sub: 0, isTombstone: false, record: Buffer.from("c") },
];
/** A segment in format 1, as written by the first release that used this format. */
const FORMAT_1 =
  "S1ZPUlVNU0cBQym1kZz14dlvYy8Q0CWsMM94Wfs8lt+moKhfu/0ug1sotS/9AFgVAwDihhcbcGtzxbGREZqqUSTS6NC9iwOjf0/TpPoc35IU6thGDsf20WMbATxSntFgyxzLkHiMHh8okB+8ye9aXe24LAkihJKi5FfhdHFM8m+1HQX5t44hjk/qeULBrbdMU28CAA==";

test("decodes both a stored format 1 segment and a newly encoded segment", async () => {
  for (const bytes of [Buffer.from(FORMAT_1, "base64"), await encodeSegment(HEADER, [encodeRows(ROWS)])]) {
    const { header, rows } = await decodeSegment(bytes);
    expect([header, [...rows()]]).toEqual([HEADER, ROWS]);
  }
});

test("detects a change to any byte of a segment, and a truncation at any offset", async () => {
  const bytes = await encodeSegment(HEADER, [encodeRows(ROWS)]);
  for (let at = 0; at < bytes.length; at++)
    for (const damaged of [bytes.with(at, bytes[at] ^ 1), bytes.subarray(0, at)])
      await expect(decodeSegment(damaged)).rejects.toMatchObject({ code: "Damaged" });
});

const deletionAt = (modRevision) => ({ isDeletion: true, key: Buffer.from("k"), modRevision });

test("an open segment stores only complete, consecutive revisions and the time marks that they cover", () => {
  const open = new OpenSegment(4);
  expect([open.add([deletionAt(6)], true), open.add([deletionAt(5)], true), open.add([deletionAt(6)], false)]).toEqual([
    false,
    true,
    true,
  ]);
  for (const mark of [
    [1, 5],
    [2, 5],
    [3, 5],
    [4, 6],
  ])
    open.addMark(mark);
  open.dropPartialResponse();
  expect(open.seal()).toMatchObject({
    first: 5,
    last: 5,
    marks: [
      [1, 5],
      [3, 5],
    ],
  });
  open.add([deletionAt(6)], true);
  expect(open.seal()).toMatchObject({
    first: 6,
    last: 6,
    marks: [
      [3, 5],
      [4, 6],
    ],
  });
});

test("the time marks of a segment without rows carry over to the next segment", () => {
  const open = new OpenSegment(6, [[1000, 5]]);
  const sealedAt = (timeMs) => (open.addMark([timeMs, 6]), open.seal().marks.map(([ms]) => ms));
  expect([2000, 9000, 60_000].map(sealedAt).at(-1)).toEqual([1000, 2000, 60_000]);
});

const HOUR = 3_600_000;
const segment = (first, last, hour) => ({ first, last, timeMs: hour * HOUR, key: `/c1/${first}-${last}-${hour}` });
/** Returns a base backup, which is a snapshot from which a restore replays the archived changes. */
const baseBackup = (revision, hour) => {
  const time = new Date(hour * HOUR).toISOString();
  return { revision, startedAt: time, completedAt: time };
};
const SEGMENTS = [segment(2, 10, 1), segment(11, 20, 2), segment(15, 30, 3), segment(31, 30, 5), segment(41, 50, 7)];

/**
 * Returns the listing of an archive. An untimed span is a period between two distant time marks in which the revision
 * changed, so its times cannot be resolved to revisions.
 */
const catalog = (overrides) => ({
  timeline: {},
  segments: SEGMENTS,
  untimed: [],
  unreadable: new Map(),
  skipped: [],
  ...overrides,
});

test("a recoverable window extends from a backup to the next gap in the archive", () => {
  const windows = restorableWindows(
    catalog({ bases: [baseBackup(5, 0), baseBackup(30, 4), baseBackup(35, 6), baseBackup(40, 6)] }),
  );
  expect(windows.map(({ first, last }) => [first, last])).toEqual([
    [5, 30],
    [35, 35],
    [40, 50],
  ]);
  expect(windows.map(({ times }) => times)).toEqual([
    { fromMs: HOUR, toMs: 5 * HOUR },
    undefined,
    { fromMs: 7 * HOUR, toMs: 7 * HOUR },
  ]);
});

const catalogWithLostSegment = (at) =>
  catalog({
    segments: SEGMENTS.slice(0, 4),
    bases: [],
    unreadable: new Map([[SEGMENTS[at].key, { message: "lost" }]]),
  });

test("an unreadable segment is a gap, unless another archiver stored its revisions too", () => {
  expect([0, 1, 2, 3].map((at) => lastGap(catalogWithLostSegment(at)))).toEqual([
    { first: 2, last: 10 },
    { first: 11, last: 14 },
    { first: 21, last: 30 },
    undefined,
  ]);
});

test.each([
  [
    "the newest backup that is older than the retention period",
    [baseBackup(10, 1.5), baseBackup(30, 4)],
    [],
    3,
    [10, 20, 30],
  ],
  [
    "the oldest backup, if all backups are within the retention period",
    [baseBackup(10, 1.5), baseBackup(30, 4)],
    [],
    100,
    [10],
  ],
  ["age, if a skipped backup may be the oldest one", [baseBackup(30, 4)], ["archived"], 6.5, [10]],
  ["age, if there is no backup", [], [], 5.5, [10, 20]],
  ["age, once the cluster's archive has ended", [baseBackup(10, 1.5)], [], 0.5, [10, 20, 30, 30, 50]],
])("segments expire by %s", (_label, bases, skipped, keepHours, expectedLastRevisions) => {
  const keys = expiredKeys(catalog({ bases, skipped }), keepHours * HOUR, 8 * HOUR);
  expect(SEGMENTS.filter(({ key }) => keys.has(key)).map(({ last }) => last)).toEqual(expectedLastRevisions);
});

test("an untimed span expires with the segments around it", () => {
  const untimed = [1, 3].map((hour) => ({ fromMs: hour * HOUR, toMs: (hour + 0.5) * HOUR, key: `after ${hour}` }));
  const keys = expiredKeys(catalog({ bases: [], untimed }), 5.5 * HOUR, 8 * HOUR);
  expect(untimed.map(({ key }) => keys.has(key))).toEqual([true, false]);
});

test.each([
  [7.9, []],
  [8.1, ["appended", "span"]],
])("rows that were appended at hour 6 without a mark are kept for 2 hours: at hour %d, %j expire", (hour, expected) => {
  const segments = [{ first: 5, last: 6, timeMs: 0, key: "appended" }];
  const untimed = [{ fromMs: 0, toMs: 6 * HOUR, key: "span" }];
  const keys = expiredKeys(catalog({ segments, untimed, bases: [baseBackup(4, 0)] }), 2 * HOUR, hour * HOUR);
  expect([...keys]).toEqual(expected);
});

test("a time between two distant time marks can be restored only if nothing was written between them", async () => {
  const marks = [
    [HOUR, 5],
    [2 * HOUR, 5],
    [2 * HOUR + 4000, 6],
  ];
  const bytes = await encodeSegment({ ...HEADER, marks }, [encodeRows(ROWS)]);
  const from = { store: { read: async () => bytes } };
  const segments = [{ ...segment(5, 6, 2), timeMs: 2 * HOUR + 4000, size: bytes.length }];
  const catalogs = [catalog({ segments, bases: [baseBackup(4, 0)] })];
  expect((await pointAtTime(from, catalogs, 1.5 * HOUR)).revision).toBe(5);
  await expect(pointAtTime(from, catalogs, 2 * HOUR + 3000)).rejects.toThrow(
    "are 1970-01-01T02:00:00.000Z and 1970-01-01T02:00:04.000Z",
  );
});

test("rejects a target that matches several EtcdClusters with the same name", async () => {
  const catalogs = ["a", "b"].map((clusterUid) => catalog({ timeline: { clusterUid }, bases: [baseBackup(5, 0)] }));
  for (const target of [{}, { time: new Date(2 * HOUR).toISOString() }])
    await expect(resolveTarget({}, catalogs, target)).rejects.toThrow(
      /several EtcdClusters .* \(UID a until .*, UID b until /,
    );
});

test("a gap in one cluster's archive does not select the same revision of another cluster", async () => {
  const catalogs = [
    catalog({ timeline: { clusterUid: "a", clusterId: "1" }, bases: [baseBackup(5, 0)] }),
    catalog({
      timeline: { clusterUid: "b", clusterId: "2" },
      segments: [segment(2, 99, 9)],
      bases: [baseBackup(5, 8)],
    }),
  ];
  await expect(resolveTarget({}, catalogs, { revision: 35 })).rejects.toThrow("several clusters of this name had");
  expect((await resolveTarget({}, catalogs, { revision: 60 })).catalog).toBe(catalogs[1]);
});

const windowTimesForBackupAt = (hour) =>
  restorableWindows(catalog({ segments: [segment(6, 5, 3), segment(6, 9, 0)], bases: [baseBackup(5, hour)] }))[0].times;

test("a recoverable window includes only times at which the archiver was running", () => {
  expect([windowTimesForBackupAt(1), windowTimesForBackupAt(4)]).toEqual([
    { fromMs: 3 * HOUR, toMs: 3 * HOUR },
    undefined,
  ]);
});

test("if the status cannot list all untimed spans, the recoverable window starts after the omitted ones", () => {
  const untimed = Array.from({ length: 40 }, (_, at) => ({
    fromMs: HOUR + at * 10_000,
    toMs: HOUR + at * 10_000 + 5000,
  }));
  const { archive } = archiveState(catalog({ segments: SEGMENTS.slice(0, 2), bases: [baseBackup(5, 0)], untimed }), 1);
  expect([archive.untimed.length, Date.parse(archive.recoverableFrom), Date.parse(archive.untimed[0].from)]).toEqual([
    32,
    untimed[7].toMs,
    untimed[8].fromMs,
  ]);
});

test.each([
  ["no, if the newest backup has the current users", 3, 3, undefined],
  ["yes, if the users changed after the newest backup", 3, 4, expect.stringContaining("users or roles have changed")],
  ["no, if the manifest has no auth revision and no user was ever added", undefined, 1, undefined],
  [
    "yes, if the manifest has no auth revision and users exist",
    undefined,
    2,
    expect.stringContaining("users or roles"),
  ],
])("decides from the auth revisions whether a new backup is needed: %s", (_label, stored, current, cause) => {
  const bases = [{ ...baseBackup(5, 0), authRevision: stored }];
  expect(archiveState(catalog({ segments: SEGMENTS.slice(0, 2), bases }), current).backupCause).toEqual(cause);
});

test("a target time selects the preceding backup, which has the users of that time, even if a later backup has the same revision", () => {
  const idle = catalog({ bases: [baseBackup(5, 1), baseBackup(5, 3)] });
  expect([0, 2, 4].map((hour) => idle.bases.indexOf(findBaseBackup(idle, 5, hour * HOUR)))).toEqual([0, 0, 1]);
});

test("the error for a time after the archive's end names the last revision of the current data, in any listing order", async () => {
  const replaced = catalog({ segments: [segment(6, 9, 1)], bases: [baseBackup(5, 0)] });
  const current = catalog({ segments: [segment(106, 109, 3)], bases: [baseBackup(105, 2)] });
  for (const catalogs of [
    [replaced, current],
    [current, replaced],
  ])
    await expect(pointAtTime({}, catalogs, 4 * HOUR)).rejects.toThrow(/03:00:00.000Z and revision 109$/);
});

test("the segments of a deleted cluster without backups do not make a revision ambiguous", async () => {
  const catalogs = [catalog({ bases: [] }), catalog({ segments: [segment(2, 99, 9)], bases: [baseBackup(5, 8)] })];
  expect((await resolveTarget({}, catalogs, { revision: 12 })).catalog).toBe(catalogs[1]);
});
