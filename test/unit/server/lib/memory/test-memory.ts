import { setImmediate as nextIteration } from "node:timers/promises";
import { CallAccount } from "#/server/lib/memory/call-account.ts";
import { POLL_MS, UNLIMITED } from "#/server/lib/memory/client-limits.ts";
import { ClientMemory } from "#/server/lib/memory/client-memory.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

export const MB = 1_000_000;

/**
 * A `ClientMemory` with the given limits, whose clients read at a given rate. A limit that is left out does not apply.
 * A change of `limits` takes effect at the next poll.
 */
export function testMemory(limits = {}) {
  const clock = new ManualClock();
  clock.nowMs = 0;
  const memory = new ClientMemory(() => ({ ...UNLIMITED, ...limits }), clock);
  const connect = (host = "a", bytesPerSecond = 0) => {
    const sentBytes = () => (clock.nowMs / 1000) * bytesPerSecond;
    const account = memory.open({ host, receivedBytes: () => 0, sentBytes, close: () => undefined });
    return Object.assign(account, { call: (copies) => new CallAccount(memory, account, copies) });
  };
  /** Lets time pass poll by poll, and calls `each` before each poll. */
  const pass = async (ms, each = () => {}) => {
    for (let passedMs = 0; passedMs < ms; passedMs += POLL_MS) {
      each();
      clock.advance(POLL_MS);
      await nextIteration();
    }
  };
  return { memory, clock, connect, pass };
}
