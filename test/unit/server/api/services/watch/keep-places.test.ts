import { expect, test } from "vitest";
import { keepPlaces } from "#/server/api/services/watch/keep-places.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

test("a watcher that is behind gets its place when it has caught up, and delays no other", async () => {
  const clock = new ManualClock();
  const [behind, quiet, busy] = [
    { name: "behind", resumeRevision: 2, handle: { isSynced: false } },
    { name: "quiet", resumeRevision: 9, handle: { isSynced: true } },
    { name: "busy", resumeRevision: 10, handle: { isSynced: true } },
  ];
  const notified: string[] = [];
  const done = keepPlaces(9, {
    clock,
    watchers: [behind, quiet, busy],
    resumeRevision: ({ resumeRevision }) => resumeRevision,
    notifyProgress: ({ name }) => notified.push(name),
    isWanted: () => true,
  });
  expect(notified).toEqual(["quiet"]);
  behind.handle.isSynced = true;
  clock.advance(20);
  await done;
  expect(notified).toEqual(["quiet", "behind"]);
});
