import { expect, test } from "vitest";
import {
  activeSigner,
  canReissueSafely,
  isAnnouncementComplete,
  trustBundle,
  trustsCurrentCAs,
} from "#/operator/plan/tls/ca-rotation.ts";
import { CA_INTRODUCTION_MS, DAY_MS, MIN_REMAINING_VALIDITY_MS } from "#/operator/plan/tls/certificate-lifetime.ts";

/** The lifetime of a certificate, and the tolerated clock skew in both directions. */
const LAST_USE_MS = 365 * DAY_MS + 7_200_000;
const current = { id: "new", beginMs: 0, endMs: 3650 * DAY_MS, trustedSinceMs: 0 };

test.each([
  ["its certificates may be in use", LAST_USE_MS - 1, Infinity, ["new", "old"]],
  ["its certificates have expired", LAST_USE_MS, Infinity, ["new"]],
  ["it is about to expire", DAY_MS - 1, DAY_MS, ["new", "old"]],
  ["it has expired", DAY_MS, DAY_MS, ["new"]],
])("a CA that a provided one has replaced is trusted only while it is needed: %s", (_, nowMs, endMs, ids) => {
  const cas = { current, previous: [{ id: "old", beginMs: 0, endMs }] };
  expect(trustBundle(cas, [], [], nowMs).map(({ id }) => id)).toEqual(ids);
  expect(trustsCurrentCAs(cas, { trusted: [current] }, nowMs)).toBe(!ids.includes("old"));
});

const old = { id: "old", beginMs: -3000 * DAY_MS, endMs: 650 * DAY_MS, trustedSinceMs: -3000 * DAY_MS };

test.each([
  ["every Secret trusts it", Infinity, [old, current], true],
  ["one Secret lacks it", Infinity, [old], false],
  ["that is already recorded", 0, [old, current], false],
])("a new CA is recorded as trusted once, when all Secrets have it: %s", (_, trustedSinceMs, trusted, isComplete) => {
  const cas = { current: { ...current, trustedSinceMs }, predecessor: old };
  expect(isAnnouncementComplete(cas, [{ trusted: [old, current] }, { trusted }], DAY_MS)).toBe(isComplete);
});

test.each([
  ["the introduction is about to end", CA_INTRODUCTION_MS - 1, old, "old"],
  ["the introduction has ended", CA_INTRODUCTION_MS, old, "new"],
  ["it has just enough validity left", 0, { ...old, endMs: MIN_REMAINING_VALIDITY_MS + 1 }, "old"],
  ["it expires too soon", 0, { ...old, endMs: MIN_REMAINING_VALIDITY_MS }, "new"],
  ["its key is lost", 0, undefined, "new"],
])("the previous CA signs while the new one is introduced, if it can: %s", (_, nowMs, predecessor, id) => {
  expect(activeSigner({ current, predecessor }, nowMs).id).toBe(id);
});

test.each([
  ["it has the same issuer", "new", 0, true],
  ["programs may not have loaded the new issuer", "old", CA_INTRODUCTION_MS - 1, false],
  ["the new issuer has been introduced", "old", CA_INTRODUCTION_MS, true],
])("a certificate is safe to reissue only if its replacement is accepted: %s", (_, issuer, nowMs, isSafe) => {
  expect(canReissueSafely({ current }, { issuers: [issuer] }, nowMs)).toBe(isSafe);
});

test.each([
  ["programs may have loaded its certificates", LAST_USE_MS - 1, "new", ["new", "old"]],
  ["those certificates have expired", LAST_USE_MS, "new", ["new"]],
  ["a Secret still has one of its certificates", LAST_USE_MS, "old", ["new", "old"]],
  ["it has expired itself", old.endMs, "old", ["new"]],
])("a former CA stays in the bundle only while it is valid and in use: %s", (_, nowMs, issuer, ids) => {
  expect(trustBundle({ current }, [old], [{ issuers: [issuer] }], nowMs).map(({ id }) => id)).toEqual(ids);
});
