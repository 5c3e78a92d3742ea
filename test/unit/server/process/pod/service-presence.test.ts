import { expect, test } from "vitest";
import { MAX_LINK_WAIT_MS, ServicePresence } from "#/server/process/pod/service-presence.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

test("a member is unready until it is linked to the live voters, and stays ready when one fails later", () => {
  const presence = new ServicePresence(new ManualClock());
  expect(presence.checkLinks([0xabn])).toEqual({ isHealthy: false, reason: "not linked to these voters yet: ab" });
  expect(presence.checkLinks([]).isHealthy).toBe(true);
  expect(presence.checkLinks([0xabn]).isHealthy).toBe(true);
});

test("a voter that cannot be reached keeps a member unready only for a limited time", () => {
  const clock = new ManualClock();
  const presence = new ServicePresence(clock);
  presence.checkLinks([0xabn]);
  clock.advance(MAX_LINK_WAIT_MS - 1);
  expect(presence.checkLinks([0xabn]).isHealthy).toBe(false);
  clock.advance(1);
  expect(presence.checkLinks([0xabn]).isHealthy).toBe(true);
});

test("a pod that was never ready stops without waiting to leave the Service", async () => {
  await expect(new ServicePresence(new ManualClock()).waitForExit()).resolves.toBeUndefined();
});
