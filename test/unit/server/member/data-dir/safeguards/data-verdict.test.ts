import { describe, expect, test } from "vitest";
import {
  checkDataIdentity,
  checkLogPositions,
  type DataSurvey,
  type FoundLog,
  type FoundStore,
} from "#/server/member/data-dir/safeguards/data-verdict.ts";
import type { LogIdentity } from "#/server/member/data-dir/safeguards/identity-marker.ts";

const identity: LogIdentity = { selfId: 1n, clusterId: 2n, logId: 3n };
const contents: FoundLog["contents"] = {
  selfId: 1n,
  clusterId: 2n,
  markers: [{ index: 0, term: 0, confState: undefined }],
  confChanges: [],
  hasTerm: true,
  firstIndex: 0,
  lastIndex: 20,
  termAt: (index) => (index > 20 ? undefined : 5),
};
const log: FoundLog = { identity, contents };
const storeMarker = { ...identity, bornAt: 0, walFolder: "/logs/a" };
const store: FoundStore = { folder: "/data/member/store-0", identity: storeMarker, indexInName: 0 };
const survey: DataSurvey = {
  root: "/data",
  isPrepared: true,
  walFolder: "/wal",
  log,
  store,
  alternateWalFolder: undefined,
};
const snapshotMarker = { index: 10, term: 5, confState: undefined };

describe("the check of the data directory at startup", () => {
  test.each<[what: string, found: Partial<DataSurvey>, verdict: "begin" | "resume" | RegExp]>([
    ["neither a WAL nor a store", { log: undefined, store: undefined }, "begin"],
    ["a WAL and a store of the same member", {}, "resume"],
    [
      "an empty WAL without a store",
      { store: undefined, log: { identity, contents: { ...contents, hasTerm: false } } },
      "begin",
    ],
    [
      "a WAL and a store from an earlier release",
      { log: { contents, identity: undefined }, store: { ...store, identity: undefined } },
      "resume",
    ],
    [
      "a WAL with an identity marker beside a store without one",
      { store: { ...store, identity: undefined } },
      "resume",
    ],
    [
      "a store without its WAL",
      { log: undefined },
      /has lost its WAL, which is not in \/wal: mount .* --wal-dir .* \(previously \/logs\/a\)\./,
    ],
    [
      "a store whose WAL is in another directory",
      { log: undefined, alternateWalFolder: "/logs/a" },
      /start with --wal-dir=\/logs\/a$/,
    ],
    [
      "a copied data directory whose WAL stayed with the original",
      { log: undefined, store: { ...store, identity: { ...storeMarker, walFolder: "/other/member/wal" } } },
      /has lost its WAL, which is not in \/wal: mount .* --wal-dir to its directory\./,
    ],
    [
      "a store from an earlier release, without a WAL",
      { log: undefined, store: { ...store, identity: undefined } },
      /has lost its WAL/,
    ],
    [
      "a WAL without its store",
      { store: undefined },
      /belongs to member 1 of cluster 2, but its store is missing: mount/,
    ],
    [
      "a complete WAL from an earlier release, without a store",
      { store: undefined, log: { contents, identity: undefined } },
      "resume",
    ],
    [
      "a WAL without an identity marker beside an unused data directory",
      { isPrepared: false, store: undefined, log: { contents, identity: undefined } },
      /the WAL in \/wal belongs to etcd or/,
    ],
    [
      "a WAL from an earlier release that starts at a snapshot, without a store",
      { store: undefined, log: { identity: undefined, contents: { ...contents, markers: [snapshotMarker] } } },
      /its store is missing/,
    ],
    [
      "another member's store",
      { store: { ...store, identity: { ...storeMarker, selfId: 9n } } },
      /member 9 .* member 1 .* its own/,
    ],
    [
      "another cluster's store",
      { store: { ...store, identity: { ...storeMarker, clusterId: 9n } } },
      /cluster 9, but the WAL/,
    ],
    [
      "a different WAL of the same member",
      { log: { contents, identity: { ...identity, logId: 9n } } },
      /does not belong to the store/,
    ],
    [
      "a WAL without an identity marker beside a store with one",
      { log: { contents, identity: undefined } },
      /does not belong to the store/,
    ],
    [
      "a WAL with another member's identity marker",
      { log: { contents, identity: { ...identity, selfId: 9n } } },
      /its marker file names member 9/,
    ],
  ])("checks the identity of %s", (_, found, verdict) => {
    const result = checkDataIdentity({ ...survey, ...found });
    if (typeof verdict === "string") expect(result.kind).toBe(verdict);
    else expect(result).toEqual({ kind: "refuse", reason: expect.stringMatching(verdict) as string });
  });

  const installedStore = { ...store, identity: { ...storeMarker, bornAt: 30 } };
  const compactedLog = { ...contents, firstIndex: 10, markers: [snapshotMarker] };
  test.each<
    [what: string, of: FoundLog["contents"], FoundStore, index: number, term: number, verdict: string | RegExp]
  >([
    ["a store whose index is within its WAL", contents, store, 15, 5, "fits"],
    ["an empty store beside a complete WAL", contents, store, 0, 0, "fits"],
    ["a store at the snapshot marker where its WAL begins", compactedLog, store, 10, 5, "fits"],
    ["a store from a snapshot that the WAL has not recorded yet", contents, installedStore, 30, 6, "installed"],
    [
      "a store from a snapshot that supersedes uncommitted entries",
      contents,
      { ...installedStore, identity: { ...storeMarker, bornAt: 15 } },
      15,
      6,
      "installed",
    ],
    [
      "a store from a snapshot that an earlier release installed but did not record",
      contents,
      { ...store, identity: undefined, indexInName: 30 },
      30,
      6,
      "installed",
    ],
    [
      "a store that ends before its WAL begins",
      compactedLog,
      store,
      9,
      5,
      /the store .* ends at entry 9, before .* older copy/,
    ],
    [
      "an empty store beside a WAL that continues from a snapshot",
      { ...contents, markers: [...contents.markers, snapshotMarker] },
      store,
      0,
      0,
      /older copy/,
    ],
    [
      "a WAL that ends before its store",
      contents,
      store,
      21,
      5,
      /the WAL ends at entry 20, .* at entry 21, so the WAL is an older copy/,
    ],
    [
      "a WAL that ends before a store that has advanced past its snapshot",
      contents,
      installedStore,
      31,
      6,
      /the WAL is an older copy/,
    ],
    [
      "a WAL and a store with different terms at the same index",
      contents,
      store,
      15,
      4,
      /term 5 in the WAL and term 4 in the store/,
    ],
  ])("checks the log positions of %s", (_, found, foundStore, index, term, verdict) => {
    const result = checkLogPositions({ identity, contents: found }, foundStore, { index, term });
    if (typeof verdict === "string") expect(result.kind).toBe(verdict);
    else expect(result).toEqual({ kind: "refuse", reason: expect.stringMatching(verdict) as string });
  });
});
