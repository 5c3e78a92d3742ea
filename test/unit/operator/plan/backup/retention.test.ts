import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  expiredBackups,
  nextExpiryMs,
  retainedExceptions,
  type FinishedBackup,
  type Retention,
} from "#/operator/plan/backup/retention.ts";

const HOUR_MS = 3_600_000;
const NOW_MS = 1000 * HOUR_MS;

/**
 * Parses a list of backups from a short notation. `v9` is a verified backup from nine hours ago, `c9` a completed one,
 * and `f9` a failed one. A trailing `!` marks a backup that is being restored. `old:v9` belongs to an earlier
 * incarnation of the cluster, such as the data from before an in-place restore.
 */
function parseBackups(text: string): readonly FinishedBackup[] {
  const outcomes = { v: "Verified", c: "Completed", f: "Failed" } as const;
  return text
    .split(" ")
    .filter((word) => word !== "")
    .map((word) => {
      const [incarnation = "", rest = ""] = word.includes(":") ? word.split(":") : ["now", word];
      return {
        name: word,
        incarnation,
        outcome: outcomes[rest[0] as "v" | "c" | "f"],
        endedMs: NOW_MS - Number(rest.slice(1).replace("!", "")) * HOUR_MS,
        isInUse: rest.endsWith("!"),
      };
    });
}

const newestEndMs = (backups: readonly FinishedBackup[]) => Math.max(...backups.map(({ endedMs }) => endedMs));
const isVerified = ({ outcome }: FinishedBackup): boolean => outcome === "Verified";
const isSuccessful = ({ outcome }: FinishedBackup): boolean => outcome !== "Failed";

describe("a schedule's retention", () => {
  test.each<readonly [what: string, existing: string, retention: Retention, expired: string]>([
    ["keeps backups that are within both limits", "v1 v2 v3", { keepLast: 3, maxAgeMs: 4 * HOUR_MS }, ""],
    ["keeps all backups if no limit is set", "v1 v2 v900", {}, ""],
    ["expires the oldest backups beyond the count", "v1 v2 v3 v4", { keepLast: 2 }, "v4 v3"],
    ["expires backups that are too old", "v1 v2 v3 v4", { maxAgeMs: 3 * HOUR_MS }, "v4 v3"],
    ["expires backups that exceed either limit", "v1 v2 v3 v4", { keepLast: 3, maxAgeMs: 3 * HOUR_MS }, "v4 v3"],
    ["keeps the newest verified backup regardless of its age", "v50 v60", { maxAgeMs: HOUR_MS }, "v60"],
    ["keeps the newest verified backup even if newer unverified ones exist", "c1 c2 v3 v4", { keepLast: 1 }, "v4 c2"],
    ["keeps the newest completed backup while none is verified", "c50 c60", { maxAgeMs: HOUR_MS }, "c60"],
    ["applies the same limits to failed backups, and counts them separately", "f1 f2 f3 v4 v5", { keepLast: 2 }, "f3"],
    ["expires every failed backup that is too old", "f50 f60", { maxAgeMs: HOUR_MS }, "f60 f50"],
    ["keeps a backup that is being restored", "v1 v2! v3", { keepLast: 1 }, "v3"],
    [
      "does not count the current incarnation's backups against an earlier incarnation",
      "v1 v2 v3 old:v4 old:v5",
      { keepLast: 3 },
      "",
    ],
    [
      "expires each incarnation's oldest backups beyond the count",
      "v1 v2 v3 old:v4 old:v5 old:v6",
      { keepLast: 2 },
      "old:v6 v3",
    ],
    [
      "keeps each incarnation's newest verified backup regardless of its age",
      "v1 old:v70 old:v80 older:v90",
      { maxAgeMs: HOUR_MS },
      "old:v80",
    ],
    ["counts failed backups per incarnation", "v1 f2 f3 old:f4 old:v5", { keepLast: 1 }, "f3"],
    ["expires nothing if there are no backups", "", { keepLast: 1, maxAgeMs: HOUR_MS }, ""],
  ])("retention %s", (_name, existing, retention, expired) => {
    const names = expiredBackups(parseBackups(existing), retention, NOW_MS).map(({ name }) => name);
    expect(names.join(" ")).toBe(expired);
  });

  const anyBackups = fc.array(
    fc.record({
      incarnation: fc.constantFrom("now", "old", "older"),
      outcome: fc.constantFrom("Verified" as const, "Completed" as const, "Failed" as const),
      endedMs: fc.integer({ min: 0, max: NOW_MS }),
      isInUse: fc.boolean(),
    }),
    { maxLength: 20 },
  );
  const anyRetention = fc.record(
    { keepLast: fc.integer({ min: 1, max: 10 }), maxAgeMs: fc.integer({ min: 60_000, max: NOW_MS }) },
    { requiredKeys: [] },
  );

  test("keeps at most keepLast successful backups, plus the exceptions that the status lists, for any input", async () => {
    await fc.assert(
      fc.property(anyBackups, anyRetention, (list, retention) => {
        const all = list.map((backup, index) => ({ ...backup, name: `b${String(index)}` }));
        const expired = expiredBackups(all, retention, NOW_MS).map(({ name }) => name);
        const exceptions = retainedExceptions(all, retention, NOW_MS).map(({ name }) => name);
        const others = all.filter(({ name }) => !expired.includes(name) && !exceptions.includes(name));
        expect(others.length).toBeLessThanOrEqual(retention.keepLast ?? Infinity);
        expect(
          others.filter(
            (backup) => !isSuccessful(backup) || NOW_MS - backup.endedMs >= (retention.maxAgeMs ?? Infinity),
          ),
        ).toEqual([]);
        expect(exceptions.filter((name) => expired.includes(name))).toEqual([]);
      }),
    );
  });

  test("keeps the best backup to restore, respects the count, and expires nothing more on a second run, for any input", async () => {
    await fc.assert(
      fc.property(anyBackups, anyRetention, (list, retention) => {
        const all = list.map((backup, index) => ({ ...backup, name: `b${String(index)}` }));
        const expired = new Set(expiredBackups(all, retention, NOW_MS));
        const remaining = all.filter((backup) => !expired.has(backup));
        for (const incarnation of ["now", "old", "older"]) {
          const inIncarnation = (backups: readonly FinishedBackup[]) =>
            backups.filter((backup) => backup.incarnation === incarnation);
          expect(newestEndMs(inIncarnation(remaining).filter(isVerified))).toBe(
            newestEndMs(inIncarnation(all).filter(isVerified)),
          );
          if (!inIncarnation(all).some(isVerified))
            expect(newestEndMs(inIncarnation(remaining).filter(isSuccessful))).toBe(
              newestEndMs(inIncarnation(all).filter(isSuccessful)),
            );
          // The newest verified backup and those in use are kept in addition to the count.
          const exemptCount = inIncarnation(remaining).filter(({ isInUse }) => isInUse).length + 1;
          expect(inIncarnation(remaining).filter(isSuccessful).length).toBeLessThanOrEqual(
            (retention.keepLast ?? Infinity) + exemptCount,
          );
        }
        expect([...expired].some(({ isInUse }) => isInUse)).toBe(false);
        expect(expiredBackups(remaining, retention, NOW_MS)).toEqual([]);
      }),
    );
  });
});

describe("the next expiry time", () => {
  test.each<readonly [what: string, existing: string, maxAgeHours: number | undefined, atHours: number | undefined]>([
    ["is that of the oldest backup within the age limit", "v1 v5 v9", 10, 1],
    ["ignores backups that are already too old", "v1 v11", 10, 9],
    ["is undefined without an age limit", "v1", undefined, undefined],
    ["is undefined if all backups are too old", "v11", 10, undefined],
  ])("the next expiry time %s", (_name, existing, maxAgeHours, atHours) => {
    const maxAgeMs = maxAgeHours === undefined ? undefined : maxAgeHours * HOUR_MS;
    const expiryMs = nextExpiryMs(parseBackups(existing), { maxAgeMs }, NOW_MS);
    expect(expiryMs).toBe(atHours === undefined ? undefined : NOW_MS + atHours * HOUR_MS);
  });
});

test("retention keeps a rehearsed backup beyond the limits", () => {
  const backups = parseBackups("v1 v2 v3").map((backup) => ({ ...backup, isRehearsed: backup.name === "v2" }));
  expect(expiredBackups(backups, { keepLast: 1 }, NOW_MS).map(({ name }) => name)).toEqual(["v3"]);
});

test.each(["a b", "b a"])(
  "of two backups that ended together, retention keeps the later name: listed as %s",
  (names) => {
    const backups = names.split(" ").flatMap((name) => parseBackups("v1").map((backup) => ({ ...backup, name })));
    expect(expiredBackups(backups, { keepLast: 1 }, NOW_MS).map(({ name }) => name)).toEqual(["a"]);
  },
);

test.each([{ keepLast: 1 }, { maxAgeMs: 2 * HOUR_MS }, { maxAgeMs: 170 * HOUR_MS }])(
  "with %o, an archive always has a backup from just before its span, and each that follows a gap",
  (limits) => {
    const retention = { ...limits, archiveKeepMs: 168 * HOUR_MS };
    let backups = [];
    for (let hour = 0; hour < 600; hour++) {
      const nowMs = NOW_MS + hour * HOUR_MS;
      const archiveBase = hour === 301 ? "OutOfTurn" : "Scheduled";
      backups.push({ name: `${hour}`, incarnation: "now", outcome: "Verified", endedMs: nowMs, archiveBase });
      const expired = expiredBackups(backups, retention, nowMs);
      backups = backups.filter((backup) => !expired.includes(backup));
      const oldestAge = hour - Number(backups[0].name);
      expect(oldestAge).toBeGreaterThanOrEqual(Math.min(hour, 168));
      expect(oldestAge).toBeLessThanOrEqual(168 + 24);
      if (hour >= 301 && hour <= 301 + 168) expect(backups.map(({ name }) => name)).toContain("301");
      else if (limits.keepLast) expect(backups.length).toBeLessThanOrEqual(1 + 9);
    }
  },
);

test("the retention keeps every successful backup of a lost cluster", () => {
  const backups = parseBackups("v50 c60 v70 f80").map((backup) => ({ ...backup, isOfLostCluster: true }));
  expect(expiredBackups(backups, { keepLast: 1, maxAgeMs: HOUR_MS }, NOW_MS).map(({ name }) => name)).toEqual(["f80"]);
});
