import { expect, test } from "vitest";
import { stopServing } from "../../../server/main/stop-serving.ts";
import { ManualClock } from "../../support/time/manual-clock.ts";

/** Runs a stop, and returns when each of its steps happened. The last connection closes `closeAfterMs` into the grace period. */
async function stop({ members = 3, connections, closeAfterMs = 7000, stepMs = 5 }) {
  const clock = new ManualClock();
  const startMs = clock.nowMs;
  const now = () => clock.nowMs - startMs;
  const times = { drains: [] };
  const port = {
    grpcConnections: Array.from({ length: connections }, () => ({ drain: () => times.drains.push(now()) })),
    stopAccepting: () => (times.refusing = now()),
    stop: () => {
      times.grace = now();
      return new Promise((resolve) => clock.after(closeAfterMs, resolve));
    },
  };
  const impairment = { beginStop: () => (times.streams = now()) };
  const node = { clock, impairment, machine: { membership: { members: { length: members } } } };
  void stopServing(node, port).then(() => (times.end = now()));
  while (times.end === undefined) {
    clock.advance(stepMs);
    await new Promise(setImmediate);
  }
  return times;
}

test.each([
  { members: 3, connections: 50, grace: 0, streams: 0 },
  { members: 3, connections: 51, grace: 0, streams: 10 },
  { members: 3, connections: 250, grace: 0, streams: 2000 },
  { members: 3, connections: 251, grace: 10, streams: 2010 },
  { members: 3, connections: 1250, grace: 10_000, streams: 12_000 },
  { members: 3, connections: 1251, grace: 10_000, streams: 12_010 },
  { members: 3, connections: 5000, grace: 10_000, streams: 16_000 },
  { members: 1, connections: 700, grace: 0, streams: 0 },
])(
  "a member of $members with $connections connections has drained them after $grace ms, and ends their streams after $streams ms",
  async ({ members, connections, grace, streams }) => {
    expect(await stop({ members, connections })).toMatchObject({ refusing: 0, grace, streams, end: grace + 7000 });
  },
);

test("a crowd is drained at an even rate", async () => {
  const { drains } = await stop({ connections: 1250 });
  const perSecond = Object.groupBy(drains, (ms) => Math.ceil(ms / 1000));
  expect(Object.values(perSecond).map(({ length }) => length)).toEqual(Array(10).fill(125));
});

test("late timers do not prolong the drain", async () => {
  expect(await stop({ connections: 1250, stepMs: 200 })).toMatchObject({ grace: 10_000 });
});

test("a member stops waiting for its streams once all connections have closed", async () => {
  expect(await stop({ connections: 250, closeAfterMs: 300 })).toMatchObject({ streams: 300, end: 300 });
});
