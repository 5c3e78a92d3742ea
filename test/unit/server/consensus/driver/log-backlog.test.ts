import { expect, test, vi } from "vitest";
import { LogBacklog } from "#/server/consensus/driver/log-backlog.ts";

test.each([
  ["makes the entry unavailable", 10, 13, 1],
  ["is ignored if the backlog has dropped the entry in the meantime", 20, 21, 0],
])("a failed read from the WAL %s", async (_, laterStart, firstIndex, warnings) => {
  const [read, warn] = [Promise.withResolvers(), vi.fn()];
  const wal = { cursor: () => ({ read: () => read.promise }) };
  const backlog = new LogBacklog({ wal, log: { firstIndex: () => 50 }, logger: { warn }, onLoaded: () => {} });
  backlog.beginAfter(10);
  expect(backlog.term(11)).toBeUndefined();
  backlog.beginAfter(laterStart);
  read.reject(new Error("the segment is gone"));
  await new Promise(setImmediate);
  expect([backlog.firstIndex, warn.mock.calls.length]).toEqual([firstIndex, warnings]);
});
