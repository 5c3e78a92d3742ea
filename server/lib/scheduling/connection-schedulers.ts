import { eventLoop } from "../timers/event-loop.ts";
import { InputScheduler } from "./input-scheduler.ts";
import { OutputScheduler } from "./output-scheduler.ts";
import { SetupShare } from "./setup-share.ts";

/** The schedulers that all connections of this process share. */
export const setupShare = new SetupShare(eventLoop);
export const inputScheduler = new InputScheduler(eventLoop, setupShare);
export const outputScheduler = new OutputScheduler(eventLoop, setupShare);
