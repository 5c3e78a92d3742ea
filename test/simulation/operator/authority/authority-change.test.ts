import { expect, test } from "vitest";
import * as order from "../../../../operator/plan/tls/ca-rotation.ts";
import {
  CERTIFICATE_LIFETIME_MS,
  INTRODUCTION_MS,
  MIN_REMAINING_VALIDITY_MS,
} from "../../../../operator/plan/tls/certificate-lifetime.ts";
import { exploreTrust } from "./explore-trust.ts";
import type { Rules } from "./trust-world.ts";

/** Four take a minute. */
const EVENTS = Number(process.env["AUTHORITY_EVENTS"] ?? 3);
/** Each planted bug is found within so many states. */
const MAX_STATES = 1500;
const TIMEOUT_MS = 300_000;

// A plain object: a module's exports are slow to read under the test runner.
const RULES: Rules = { ...order };

test(
  "no order of events and writes cuts anybody off, and every change of authority ends",
  { timeout: TIMEOUT_MS },
  () => {
    const { states, found } = exploreTrust(RULES, EVENTS);
    console.log(`${String(EVENTS)} events: ${String(states)} states`);
    expect(found).toBeUndefined();
  },
);

const EARLY = "an authority signs before it is trusted";
const DROPPED = "an authority leaves while it is in use";

test.each<[bug: string, violation: string, planted: Partial<Rules>]>([
  ["the new authority signs at once", EARLY, { activeSigner: ({ current }) => current }],
  [
    "the introduction counts from when the authority was made",
    EARLY,
    { isAnnouncementComplete: ({ current }) => current.trustedSinceMs === Infinity },
  ],
  [
    "only the members' Secret is waited for",
    EARLY,
    {
      isAnnouncementComplete: (office, leaves, nowMs) =>
        order.isAnnouncementComplete(office, leaves.slice(0, 1), nowMs),
    },
  ],
  [
    "members that are away get half the time",
    EARLY,
    {
      activeSigner: (office, nowMs) =>
        nowMs >= office.current.trustedSinceMs + INTRODUCTION_MS / 2
          ? office.current
          : order.activeSigner(office, nowMs),
    },
  ],
  ["a new host does not wait for the mounts", EARLY, { replaceableFromMs: () => -Infinity }],
  [
    "an overdue renewal does not wait for the mounts",
    EARLY,
    {
      renewalMs: (office, leaf, nowMs) =>
        Math.min(
          order.renewalMs(office, leaf, nowMs),
          Math.max(order.renewalMs(undefined, leaf, nowMs), leaf.endMs - MIN_REMAINING_VALIDITY_MS),
        ),
    },
  ],
  [
    "an authority leaves as soon as no Secret shows it",
    DROPPED,
    {
      trustBundle: (office, known, shown, nowMs) =>
        order.trustBundle(
          office,
          known.filter(({ id }) => shown.some(({ issuers }) => issuers.includes(id))),
          shown,
          nowMs,
        ),
    },
  ],
  [
    "only authorities with a key are trusted",
    DROPPED,
    {
      trustBundle: (office, _, shown, nowMs) =>
        order.trustBundle(office, office.predecessor ? [office.predecessor] : [], shown, nowMs),
    },
  ],
  [
    "a former authority never leaves",
    "the change never ends",
    {
      trustBundle: (office, known, shown, nowMs) =>
        order.trustBundle(office, known, shown, nowMs).concat(known.filter(({ id }) => id === "0").slice(0, 1)),
    },
  ],
  ["an authority gets no successor", "the cluster does not come back", { caRenewalMs: () => Infinity }],
  [
    "renewals wait for the whole introduction",
    "a certificate expires",
    {
      renewalMs: (office, leaf, nowMs) =>
        office && !leaf.issuers.includes(office.current.id)
          ? Math.min(leaf.endMs, office.current.trustedSinceMs + INTRODUCTION_MS)
          : order.renewalMs(office, leaf, nowMs),
    },
  ],
  ["a certificate outlasts its authority", DROPPED, { expiryMs: (_, nowMs) => nowMs + CERTIFICATE_LIFETIME_MS }],
])("a planted bug is found: %s", (_, violation, planted) => {
  const { states, found } = exploreTrust({ ...RULES, ...planted }, 3);
  expect(found).toContain(violation);
  expect(states).toBeLessThan(MAX_STATES);
});
