import { MajorMarking } from "./major-marking.ts";

/** Bytes of short-lived buffers after which the young generation is collected. */
const COLLECT_AFTER_BYTES = 2 * 1024 * 1024;

/**
 * The bytes that all callers in this thread have reported since the last collection. The counter is shared so that
 * collections do not run in quick succession, because objects that survive two collections move to the old generation.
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
 * The minor collection is skipped while V8 is marking for a major collection, because V8 would then finish the major
 * collection immediately, which takes 25 to 100 ms.
 *
 * Does nothing unless `gc` is exposed. Kvorum's executables expose it by calling `tuneCollector`.
 */
export function collectYoungAfter(bytes: number): void {
  const { gc } = globalThis;
  if (!gc) return;
  marking ??= new MajorMarking(() => (bytesSinceCollection = 0));
  bytesSinceCollection += bytes;
  if (bytesSinceCollection < COLLECT_AFTER_BYTES || isScheduled) return;
  isScheduled = true;
  marking.check((isMarking) => {
    isScheduled = false;
    if (!isMarking && bytesSinceCollection >= COLLECT_AFTER_BYTES) gc({ type: "minor" });
    bytesSinceCollection = 0;
  });
}
