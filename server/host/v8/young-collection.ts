import { MajorMarking } from "./major-marking.ts";

/** Bytes of short-lived buffers after which the young generation is collected. */
const COLLECT_AFTER_BYTES = 2 * 1024 * 1024;

/**
 * All callers in a thread share one counter. Objects that survive two collections move to the old generation, so
 * collections must not run in quick succession.
 */
let bytesSinceCollection = 0;
let isScheduled = false;
let marking: MajorMarking | undefined;

/**
 * Counts bytes of short-lived buffers, and triggers a minor garbage collection after every few megabytes.
 *
 * Rows from LevelDB and outgoing messages are buffers whose memory is outside V8's heap. Left alone, V8 would
 * accumulate a hundred thousand of them and then block the event loop to free them all, or run several full collections
 * a second to reclaim the memory. A minor collection every few megabytes takes well under a millisecond.
 *
 * The collection is skipped while V8 is marking for a major collection, because V8 would finish that one immediately,
 * which takes 25 to 100 ms.
 *
 * Does nothing unless `tuneCollector` has run. Our executables call it.
 */
export function collectYoungAfter(bytes: number): void {
  const { gc } = globalThis;
  if (!gc) return;
  marking ??= new MajorMarking();
  bytesSinceCollection += bytes;
  if (bytesSinceCollection < COLLECT_AFTER_BYTES || isScheduled) return;
  isScheduled = true;
  marking.check((isMarking) => {
    isScheduled = false;
    bytesSinceCollection = 0;
    if (!isMarking) gc({ type: "minor" });
  });
}
