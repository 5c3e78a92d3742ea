import { eventLoop } from "../timers/event-loop.ts";
import { SHORT_WORK } from "./limits.ts";
import { WorkQueue } from "./work-queue.ts";

/** The queue in which all client requests of this process wait before a step of parsing, decoding or encoding. */
export const requestWork = new WorkQueue(eventLoop, SHORT_WORK);
