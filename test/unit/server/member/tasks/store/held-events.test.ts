import { expect, test } from "vitest";
import { RESPONSE_UNITS } from "#/server/lib/base/pace.ts";
import { HeldEvents } from "#/server/member/tasks/store/held-events.ts";

const MIB = 1024 * 1024;

/** Returns events that take this much memory each, without their place in a list. */
function eventsOf(bytes, count = 1) {
  return Array.from({ length: count }, () => ({ kv: { key: { length: 0 }, value: { length: bytes - 300 } } }));
}

test.each([
  ["just below the limit", () => [eventsOf(32 * MIB - 17)], false],
  ["at the limit", () => [eventsOf(32 * MIB - 16)], true],
  ["shared by two watchers", () => Array(2).fill(eventsOf(20 * MIB)), false],
  ["separate for two watchers", () => [eventsOf(20 * MIB), eventsOf(20 * MIB)], true],
  ["of the largest revision that is held", () => [eventsOf(MIB, 1000)], true],
  ["of a larger revision", () => [eventsOf(MIB, 1001)], false],
])("the sinks must send once they hold 32 MiB: events %s", (_, lists, isFull) => {
  const held = new HeldEvents(32 * MIB);
  lists().forEach((events, watcher) => held.add(watcher, events));
  expect(held.isFull).toBe(isFull);
});

test("each watcher sends once, and a time slice ends after a large response", () => {
  const held = new HeldEvents(32 * MIB);
  [4096, 4096, 32 * MIB, 4096].forEach((bytes, watcher) => held.add(watcher, eventsOf(bytes)));
  held.add(0, eventsOf(4096));
  expect([held.unitsOf(0), held.unitsOf(9)]).toEqual([RESPONSE_UNITS + 2, 1]);
  const steps = [];
  for (const _ of held.releaseAll((watcher) => steps.push(watcher))) steps.push("pause");
  expect([steps, held.isFull, held.unitsOf(0)]).toEqual([[0, 1, 2, "pause", 3], false, 1]);
});
