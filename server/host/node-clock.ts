import { uptime } from "node:os";
import type { Clock } from "../ports/clock.ts";
import { after, every } from "../timers/after.ts";
import { eventLoop } from "../timers/event-loop.ts";
import { outsideClientWork } from "./process-guard.ts";

/** The clock of this machine and the turns of Node's event loop. */
export const nodeClock: Clock = {
  ...eventLoop,
  unixMs: () => Date.now(),
  // Uptime goes on while a machine is suspended, and the monotonic clock does not; nobody sets either of them.
  suspendedMs: () => uptime() * 1000 - Number(process.hrtime.bigint()) / 1e6,
  after,
  every,
};

/** The same for what a member does for everybody: a client whose request sets off a timer or a turn does not own it. */
export const memberClock: Clock = {
  ...nodeClock,
  after: (delayMs, run) => outsideClientWork(after, delayMs, run),
  every: (periodMs, run) => outsideClientWork(every, periodMs, run),
  nextIteration: (run) => {
    outsideClientWork(eventLoop.nextIteration, run);
  },
};
