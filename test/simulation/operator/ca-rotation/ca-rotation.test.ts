import { expect, test } from "vitest";
import * as rotation from "#/operator/plan/tls/ca-rotation.ts";
import {
  CERTIFICATE_LIFETIME_MS,
  CA_INTRODUCTION_MS,
  MIN_REMAINING_VALIDITY_MS,
} from "#/operator/plan/tls/certificate-lifetime.ts";
import { exploreTrust } from "./explore-trust.ts";
import type { Rules } from "./trust-world.ts";

/** The maximum number of events in one sequence. Exploring four takes a minute. */
const MAX_EVENTS = Number(process.env["AUTHORITY_EVENTS"] ?? 3);
/** The number of states within which the exploration must find each planted bug. */
const MAX_STATES = 1500;
const TIMEOUT_MS = 300_000;

// Copy the exports into a plain object, because reading a module's exports is slow under the test runner.
const RULES: Rules = { ...rotation };

test(
  "no order of events and writes breaks trust between certificate holders, and every CA rotation completes",
  { timeout: TIMEOUT_MS },
  () => {
    const { states, found } = exploreTrust(RULES, MAX_EVENTS);
    console.log(`${String(MAX_EVENTS)} events: ${String(states)} states`);
    expect(found).toBeUndefined();
  },
);

/**
 * Violations that the explorer reports. A CA rotation first announces the new CA by adding it to every Secret. An
 * introduction period follows, in which programs load the new CA while the previous CA still signs. The previous CA is
 * dropped once its certificates have expired.
 */
const SIGNED_TOO_EARLY = "an authority signs before it is trusted";
const DROPPED_TOO_EARLY = "an authority leaves while it is in use";

test.each<[bug: string, violation: string, planted: Partial<Rules>]>([
  ["the new CA signs immediately", SIGNED_TOO_EARLY, { activeSigner: ({ current }) => current }],
  [
    "the introduction period starts when the CA is created",
    SIGNED_TOO_EARLY,
    { isAnnouncementComplete: ({ current }) => current.trustedSinceMs === Infinity },
  ],
  [
    "the announcement waits only for the members' Secret",
    SIGNED_TOO_EARLY,
    {
      isAnnouncementComplete: (cas, leaves, nowMs) => rotation.isAnnouncementComplete(cas, leaves.slice(0, 1), nowMs),
    },
  ],
  [
    "offline members get only half of the introduction period",
    SIGNED_TOO_EARLY,
    {
      activeSigner: (cas, nowMs) =>
        nowMs >= cas.current.trustedSinceMs + CA_INTRODUCTION_MS / 2 ? cas.current : rotation.activeSigner(cas, nowMs),
    },
  ],
  [
    "adding a host name does not wait for mounted Secrets to update",
    SIGNED_TOO_EARLY,
    { replaceableFromMs: () => -Infinity },
  ],
  [
    "an overdue renewal does not wait for mounted Secrets to update",
    SIGNED_TOO_EARLY,
    {
      renewalMs: (cas, leaf, nowMs) =>
        Math.min(
          rotation.renewalMs(cas, leaf, nowMs),
          Math.max(rotation.renewalMs(undefined, leaf, nowMs), leaf.endMs - MIN_REMAINING_VALIDITY_MS),
        ),
    },
  ],
  [
    "a CA is dropped as soon as no Secret holds a certificate that it signed",
    DROPPED_TOO_EARLY,
    {
      trustBundle: (cas, knownCAs, leaves, nowMs) =>
        rotation.trustBundle(
          cas,
          knownCAs.filter(({ id }) => leaves.some(({ issuers }) => issuers.includes(id))),
          leaves,
          nowMs,
        ),
    },
  ],
  [
    "only CAs that still have a key are trusted",
    DROPPED_TOO_EARLY,
    {
      trustBundle: (cas, _, leaves, nowMs) =>
        rotation.trustBundle(cas, cas.predecessor ? [cas.predecessor] : [], leaves, nowMs),
    },
  ],
  [
    "a former CA is never dropped",
    "the change never ends",
    {
      trustBundle: (cas, knownCAs, leaves, nowMs) =>
        rotation.trustBundle(cas, knownCAs, leaves, nowMs).concat(knownCAs.filter(({ id }) => id === "0").slice(0, 1)),
    },
  ],
  ["an expiring CA is never replaced", "the cluster does not come back", { caRenewalMs: () => Infinity }],
  [
    "renewals wait for the whole introduction period",
    "a certificate expires",
    {
      renewalMs: (cas, leaf, nowMs) =>
        cas && !leaf.issuers.includes(cas.current.id)
          ? Math.min(leaf.endMs, cas.current.trustedSinceMs + CA_INTRODUCTION_MS)
          : rotation.renewalMs(cas, leaf, nowMs),
    },
  ],
  ["a certificate outlives its CA", DROPPED_TOO_EARLY, { expiryMs: (_, nowMs) => nowMs + CERTIFICATE_LIFETIME_MS }],
])("finds the planted bug: %s", (_, violation, planted) => {
  const { states, found } = exploreTrust({ ...RULES, ...planted }, 3);
  expect(found).toContain(violation);
  expect(states).toBeLessThan(MAX_STATES);
});
