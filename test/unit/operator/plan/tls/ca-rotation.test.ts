import { expect, test } from "vitest";
import { trustBundle, trustsCurrentCAs } from "../../../../../operator/plan/tls/ca-rotation.ts";
import { DAY_MS } from "../../../../../operator/plan/tls/certificate-lifetime.ts";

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
