import { expect, test } from "vitest";
import { requireLeader, type LeaderSource } from "#/server/api/services/require-leader.ts";
import { TestLeadership } from "#/test/support/members/test-leadership.ts";
import type { BoundMethod, StreamCall } from "#/server/lib/rpc/service.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const ELECTION_MS = 1000;

/** Runs `handle` on a stream that requires a leader. The client sends one request and then stays idle. */
function openStream(handle: (call: StreamCall<unknown, unknown>) => Promise<void>) {
  const clock = new ManualClock();
  const leadership = new TestLeadership();
  leadership.update(1n, false, clock.nowMs);
  const node = { clock, leadership, config: { tickMs: 100, electionTicks: 10 } } as unknown as LeaderSource;
  const [method] = requireLeader(node, [{ kind: "bidi_streaming", handle } as unknown as BoundMethod]);
  const neverSettles = new Promise<never>(() => undefined);
  async function* requests(): AsyncGenerator<unknown> {
    yield "first";
    await neverSettles;
  }
  const call = {
    isCancelled: false,
    requests: requests(),
    metadata: (key: string) => (key === "hasleader" ? "true" : undefined),
    peerCommonName: () => undefined,
    onCancelled: () => undefined,
    send: () => true,
    drained: () => neverSettles,
  } as unknown as StreamCall<unknown, unknown>;
  if (method?.kind !== "bidi_streaming") throw new Error("expected a streaming method");
  const loseLeader = (): void => leadership.update(0n, false, clock.nowMs);
  return { clock, leadership, loseLeader, ended: method.handle(call) };
}

test("a stream that requires a leader and its handler are canceled after three election timeouts without a leader", async () => {
  const observed: unknown[] = [];
  let isCancelled = false;
  const { clock, loseLeader, ended } = openStream(async (call) => {
    call.onCancelled(() => {
      isCancelled = true;
    });
    for await (const request of call.requests) observed.push(request);
    observed.push("end");
    await call.drained();
    observed.push(call.isCancelled, call.send("too late"));
  });
  let outcome: unknown = "runs";
  void ended.catch((error: unknown) => {
    outcome = error;
  });
  await flushEventLoop();
  loseLeader();
  clock.advance(2 * ELECTION_MS);
  await flushEventLoop();
  expect([outcome, isCancelled, observed]).toEqual(["runs", false, ["first"]]);
  clock.advance(2 * ELECTION_MS);
  await flushEventLoop();
  expect(outcome).toMatchObject({ fault: "no-leader" });
  expect(isCancelled).toBe(true);
  expect(observed).toEqual(["first", "end", true, true]);
});

test("the stream stays open if a leader is elected in time", async () => {
  const { clock, leadership, loseLeader, ended } = openStream(async (call) => {
    for await (const request of call.requests) void request;
  });
  let hasEnded = false;
  void ended.catch(() => {
    hasEnded = true;
  });
  loseLeader();
  clock.advance(2 * ELECTION_MS);
  leadership.update(2n, false, clock.nowMs);
  clock.advance(10 * ELECTION_MS);
  await flushEventLoop();
  expect(hasEnded).toBe(false);
});

test("a finished stream is not canceled when the leader is lost", async () => {
  let isCancelled = false;
  const { clock, loseLeader, ended } = openStream(async (call) => {
    call.onCancelled(() => {
      isCancelled = true;
    });
  });
  await ended;
  loseLeader();
  clock.advance(10 * ELECTION_MS);
  expect(isCancelled).toBe(false);
});

async function flushEventLoop(): Promise<void> {
  for (let iteration = 0; iteration < 5; iteration++) await new Promise((resolve) => setImmediate(resolve));
}
