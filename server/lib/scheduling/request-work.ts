import { eventLoop } from "../timers/event-loop.ts";
import { SHORT_WORK } from "./limits.ts";
import { WorkQueue } from "./work-queue.ts";

/**
 * The queue that all client requests of this process share. A request waits here before a step of parsing, decoding or
 * encoding.
 */
export const requestWork = new WorkQueue(eventLoop, SHORT_WORK);
