import { expect, test, vi } from "vitest";
import { requireLeader } from "#/server/api/services/require-leader.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import type { BoundMethod, CallContext } from "#/server/lib/rpc/service.ts";

function methodsWith(leader: bigint) {
  const handled: string[] = [];
  const unary = { kind: "unary", handle: () => handled.push("unary") } as unknown as BoundMethod;
  const stream = { kind: "bidi_streaming", handle: async () => handled.push("stream") } as unknown as BoundMethod;
  const config = { tickMs: 100, electionTicks: 10 };
  const node = { leadership: { leader }, config, clock: new ManualClock() } as unknown as Node;
  return { handled, methods: requireLeader(node, [unary, stream]) };
}

async function call(method: BoundMethod | undefined, hasleader: string | undefined): Promise<unknown> {
  const metadata = (key: string): string | undefined => (key === "hasleader" ? hasleader : undefined);
  const context = { metadata, requests: [] } as unknown as CallContext;
  if (method?.kind === "unary") return method.handle({}, context);
  return method?.handle(context as never);
}

test.each<[bigint, string | undefined, readonly string[]]>([
  [1n, "true", ["unary", "stream"]],
  [0n, undefined, ["unary", "stream"]],
  [0n, "false", ["unary", "stream"]],
])("handles calls with leader %s and hasleader %s", async (leader, hasleader, expected) => {
  const { handled, methods } = methodsWith(leader);
  for (const method of methods) await call(method, hasleader);
  expect(handled).toEqual(expected);
});

test("rejects calls that require a leader when there is none", async () => {
  const { handled, methods } = methodsWith(0n);
  for (const method of methods) await expect(call(method, "true")).rejects.toMatchObject({ fault: "no-leader" });
  expect(handled).toEqual([]);
});

test("streams share one timer, and all end after three election timeouts without a leader", async () => {
  const clock = new ManualClock();
  const every = vi.spyOn(clock, "every");
  const leadership = { leader: 1n, leaderlessSinceMs: undefined };
  const node = { leadership, clock, config: { tickMs: 100, electionTicks: 10 } };
  const [method] = requireLeader(node as never, [{ kind: "bidi_streaming", handle: () => new Promise(() => {}) }]);
  for (const timers of [1, 2]) {
    Object.assign(leadership, { leader: 1n, leaderlessSinceMs: undefined });
    const faults = [];
    for (let i = 0; i < 100; i++) call(method, "true").catch(({ fault }) => faults.push(fault));
    Object.assign(leadership, { leader: 0n, leaderlessSinceMs: clock.nowMs });
    for (const [waitMs, ended] of [
      [2999, 0],
      [1, 100],
    ]) {
      clock.advance(waitMs);
      await new Promise((resolve) => setImmediate(resolve));
      expect(faults).toEqual(Array(ended).fill("no-leader"));
    }
    expect(every).toHaveBeenCalledTimes(timers);
  }
});
