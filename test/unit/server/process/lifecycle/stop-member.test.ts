import { expect, test } from "vitest";
import { stopMember } from "#/server/process/lifecycle/stop-member.ts";
import { pause } from "#/server/lib/ports/pause.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

/** Runs a stop, and returns when each of its steps happened. The last connection closes `closeAfterMs` into the grace period. */
async function stop({ members = 3, connections, closeAfterMs = 7000, stepMs = 5, transferMs = 0, options = {} }) {
  const clock = new ManualClock();
  const startMs = clock.nowMs;
  const now = () => clock.nowMs - startMs;
  const times = { drains: [] };
  const step = (name) => () => void (times[name] = now());
  const clientPort = {
    grpcConnections: Array.from({ length: connections }, () => ({ drain: () => times.drains.push(now()) })),
    disableKeepAlive: step("keepAlive"),
    stopAccepting: step("refusing"),
    drain: () => {
      times.grace = now();
      return new Promise((resolve) => clock.after(closeAfterMs, resolve));
    },
    close: step("closed"),
  };
  const node = {
    clock,
    impairment: { announceStop: step("unready"), endStreams: step("streams") },
    machine: { membership: { members: { length: members } } },
    transferLeadershipAway: async () => transferMs > 0 && (await pause(clock, transferMs)),
    stop: step("node"),
  };
  const member = { clientPort, verifier: { stop: step("verifier") }, peerServer: { stop: step("peers") } };
  void stopMember(member, node, options).then(step("end"));
  await new Promise(setImmediate);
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
  { members: 3, connections: 949, grace: 6990, streams: 8990 },
  { members: 3, connections: 951, grace: 7000, streams: 9010 },
  { members: 3, connections: 5000, grace: 7000, streams: 13_000 },
  { members: 1, connections: 700, grace: 0, streams: 0 },
])(
  "a member of $members with $connections connections has drained them after $grace ms, and ends their streams after $streams ms",
  async ({ members, connections, grace, streams }) => {
    expect(await stop({ members, connections })).toMatchObject({ refusing: 0, grace, streams, end: grace + 7000 });
  },
);

test("a crowd is drained at an even rate", async () => {
  const { drains } = await stop({ connections: 1050 });
  const perSecond = Object.groupBy(drains, (ms) => Math.ceil(ms / 1000));
  expect(Object.values(perSecond).map(({ length }) => length)).toEqual(Array(7).fill(150));
});

test("late timers do not prolong the drain", async () => {
  expect(await stop({ connections: 1250, stepMs: 200 })).toMatchObject({ grace: 7000 });
});

test("a member stops waiting for its streams once all connections have closed", async () => {
  expect(await stop({ connections: 250, closeAfterMs: 300 })).toMatchObject({ streams: 300, end: 300 });
});

test.each([
  [3000, 7000],
  [8000, 8000],
])("after a leadership transfer of %i ms, a crowd is drained after %i ms", async (transferMs, grace) => {
  const times = await stop({ connections: 1250, transferMs });
  expect(times).toMatchObject({ unready: 0, keepAlive: 0, refusing: transferMs, grace });
});

test("a member with a later deadline takes longer to drain a crowd", async () => {
  expect(await stop({ connections: 5000, options: { drainDeadlineMs: 10_000 } })).toMatchObject({ grace: 10_000 });
});
