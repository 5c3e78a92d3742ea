import { MajorMarking } from "./major-marking.ts";

/** Bytes of short-lived buffers after which the young generation is collected. */
const COLLECT_AFTER_BYTES = 2 * 1024 * 1024;

/** One count for a thread: what is alive at two collections grows old, so they must not follow each other closely. */
let passedBytes = 0;
let isComing = false;
let marking: MajorMarking | undefined;

/**
 * Some bytes have been handed out which are garbage soon.
 *
 * Young garbage is collected early while much data passes through. Rows out of LevelDB and messages on their way out are
 * buffers whose memory is outside of V8's heap: left to itself V8 would gather a hundred thousand of them, hold their memory,
 * and then stop the event loop for as long as it takes to free them all, or collect the whole heap several times a second
 * for the memory's sake. Collected every few megabytes this takes well below a millisecond.
 *
 * Not while V8 marks the whole heap: asked for any collection then, it finishes that one on the spot, in 25 to 100 ms.
 *
 * Needs `tune-collector`, which our executables call; without it, nothing is done.
 */
export function collectYoungAfter(bytes: number): void {
  const { gc } = globalThis;
  if (!gc) return;
  marking ??= new MajorMarking();
  passedBytes += bytes;
  if (passedBytes < COLLECT_AFTER_BYTES || isComing) return;
  isComing = true;
  marking.ask((isUnderWay) => {
    isComing = false;
    passedBytes = 0;
    if (!isUnderWay) gc({ type: "minor" });
  });
}
