import { expect, test } from "vitest";
import { expiredSegments, windowsOf } from "../../../../operator/backup/archive/coverage.ts";
import { OpenSegment } from "../../../../operator/backup/archive/open-segment.ts";
import { pointAt, resolveTarget } from "../../../../operator/backup/archive/resolve-target.ts";
import { decodeSegment, encodeRows, encodeSegment } from "../../../../operator/backup/archive/segment-format.ts";

const HEADER = { clusterID: "c1", first: 5, last: 6, marks: [[1000, 6]], leases: { 7: 30 }, authRevision: 1 };
const ROWS = [
  { main: 5, sub: 0, isTombstone: false, record: Buffer.from("a") },
  { main: 5, sub: 1, isTombstone: true, record: Buffer.from("b") },
  { main: 6, sub: 0, isTombstone: false, record: Buffer.from("c") },
];
/** Written by the first release that had format 1. */
const FORMAT_1 =
  "S1ZPUlVNU0cBQym1kZz14dlvYy8Q0CWsMM94Wfs8lt+moKhfu/0ug1sotS/9AFgVAwDihhcbcGtzxbGREZqqUSTS6NC9iwOjf0/TpPoc35IU6thGDsf20WMbATxSntFgyxzLkHiMHh8okB+8ye9aXe24LAkihJKi5FfhdHFM8m+1HQX5t44hjk/qeULBrbdMU28CAA==";

test("format 1 still opens, and so does what this release writes", async () => {
  for (const bytes of [Buffer.from(FORMAT_1, "base64"), await encodeSegment(HEADER, [encodeRows(ROWS)])]) {
    const { header, rows } = await decodeSegment(bytes);
    expect([header, [...rows()]]).toEqual([HEADER, ROWS]);
  }
});

test("any changed or missing byte is noticed", async () => {
  const bytes = await encodeSegment(HEADER, [encodeRows(ROWS)]);
  for (let at = 0; at < bytes.length; at++)
    for (const damaged of [bytes.with(at, bytes[at] ^ 1), bytes.subarray(0, at)])
      await expect(decodeSegment(damaged)).rejects.toMatchObject({ code: "Damaged" });
});

const change = (modRevision) => ({ isDeletion: true, key: Buffer.from("k"), modRevision });

test("an open segment takes only whole revisions without a hole, and only the marks that it covers", () => {
  const open = new OpenSegment(4);
  expect([open.add([change(6)], true), open.add([change(5)], true), open.add([change(6)], false)]).toEqual([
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
    open.mark(mark);
  open.dropPartial();
  expect(open.seal()).toMatchObject({
    first: 5,
    last: 5,
    marks: [
      [1, 5],
      [3, 5],
    ],
  });
  open.add([change(6)], true);
  expect(open.seal()).toMatchObject({
    first: 6,
    last: 6,
    marks: [
      [3, 5],
      [4, 6],
    ],
  });
});

const HOUR = 3_600_000;
const segment = (first, last, hour) => ({ first, last, timeMs: hour * HOUR, key: `/c1/${first}-${last}-${hour}` });
const base = (revision, hour) => {
  const time = new Date(hour * HOUR).toISOString();
  return { revision, startedAt: time, completedAt: time };
};
const SEGMENTS = [segment(2, 10, 1), segment(11, 20, 2), segment(15, 30, 3), segment(31, 30, 5), segment(41, 50, 7)];

test("a window runs from a backup to the next gap", () => {
  const windows = windowsOf({ segments: SEGMENTS, bases: [base(5, 0), base(30, 4), base(35, 6), base(40, 6)] });
  expect(windows.map(({ from, to }) => [from[1], to[1]])).toEqual([
    [5, 30],
    [35, 35],
    [40, 50],
  ]);
  expect(windows[0].to[0]).toBe(5 * HOUR);
});

test.each([
  ["the newest backup beyond keep", [base(10, 1.5), base(30, 4)], 3, [10, 20, 30]],
  ["the oldest backup, if all are younger", [base(10, 1.5), base(30, 4)], 100, [10]],
  ["their age, without a backup", [], 5.5, [10, 20]],
  ["their age, once the timeline has ended", [base(10, 1.5)], 0.5, [10, 20, 30, 30, 50]],
])("segments expire by %s", (_what, bases, keepHours, lasts) => {
  expect(expiredSegments({ segments: SEGMENTS, bases }, keepHours * HOUR, 8 * HOUR).map(({ last }) => last)).toEqual(
    lasts,
  );
});

test("a time between distant marks is restored only if nothing was written between them", async () => {
  const marks = [
    [HOUR, 5],
    [2 * HOUR, 5],
    [3 * HOUR, 6],
  ];
  const bytes = await encodeSegment({ ...HEADER, marks }, [encodeRows(ROWS)]);
  const from = { store: { read: async () => bytes } };
  const catalogs = [{ timeline: {}, segments: [{ ...segment(5, 6, 3), size: bytes.length }], bases: [base(4, 0)] }];
  expect((await pointAt(from, catalogs, 1.5 * HOUR)).revision).toBe(5);
  await expect(pointAt(from, catalogs, 2.5 * HOUR)).rejects.toThrow(
    "are revision 5 at 1970-01-01T02:00:00.000Z and revision 6 at 1970-01-01T03:00:00.000Z",
  );
});

test("a target that fits several EtcdClusters of one name is refused", async () => {
  const catalogs = ["a", "b"].map((clusterUid) => ({
    timeline: { clusterUid },
    segments: SEGMENTS,
    bases: [base(5, 0)],
  }));
  for (const target of [{}, { time: new Date(2 * HOUR).toISOString() }])
    await expect(resolveTarget({}, catalogs, target)).rejects.toThrow(
      /several EtcdClusters .* \(UID a until .*, UID b until /,
    );
});

test("a window has only times at which the archiver ran", () => {
  const [{ from, to }] = windowsOf({ segments: [segment(6, 5, 3), segment(6, 9, 0)], bases: [base(5, 1)] });
  expect([from[0], to[0]]).toEqual([3 * HOUR, 3 * HOUR]);
});
