import { uptime } from "node:os";
import type { Clock } from "../ports/clock.ts";
import { after, every } from "../timers/after.ts";
import { eventLoop } from "../timers/event-loop.ts";
import { outsideClientWork } from "./process-guard.ts";

/** The `Clock` port on the system's clocks and Node's event loop. */
export const nodeClock: Clock = {
  ...eventLoop,
  unixMs: () => Date.now(),
  // Uptime advances while the machine is suspended, but the monotonic clock does not. Neither is affected by changes to
  // the wall clock.
  suspendedMs: () => uptime() * 1000 - Number(process.hrtime.bigint()) / 1e6,
  after,
  every,
};

/**
 * The clock for member-wide work. Its callbacks run outside any client's context, so they are not attributed to the
 * client whose request happened to schedule them.
 */
export const memberClock: Clock = {
  ...nodeClock,
  after: (delayMs, run, options) => outsideClientWork(after, delayMs, run, options),
  every: (periodMs, run, options) => outsideClientWork(every, periodMs, run, options),
  nextIteration: (run) => {
    outsideClientWork(eventLoop.nextIteration, run);
  },
};
