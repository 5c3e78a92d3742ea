import type { Revision } from "../../../lib/base/ids.ts";
import { Pace } from "../../../lib/base/pace.ts";
import type { Clock } from "../../../lib/ports/clock.ts";
import { nextIteration, pause } from "../../../lib/ports/pause.ts";
import type { Watcher } from "./watcher.ts";

/** The poll interval while a watcher catches up. */
const POLL_MS = 20;

export interface KeepPlacesOptions {
  readonly clock: Clock;
  readonly watchers: Iterable<Watcher>;
  /** Returns the revision from which a watcher's client would resume, or Infinity if the watcher has ended. */
  readonly resumeRevision: (watcher: Watcher) => Revision;
  readonly notifyProgress: (watcher: Watcher) => void;
  readonly isWanted: () => boolean;
}

/**
 * Brings the client of each watcher beyond `revision`, so that it can resume on a member that has compacted that far.
 *
 * A client resumes after its last event or progress notification. Some programs do not expect an empty response, so a
 * watcher that is beyond `revision` gets none. A watcher that is behind first catches up, without delaying the others.
 */
export async function keepPlaces(revision: Revision, options: KeepPlacesOptions): Promise<void> {
  const { clock, resumeRevision, notifyProgress, isWanted } = options;
  const pace = new Pace();
  for (let { watchers } = options; isWanted(); await pause(clock, POLL_MS)) {
    const behind: Watcher[] = [];
    for (const watcher of watchers) {
      if (pace.shouldYield()) await nextIteration(clock);
      if (resumeRevision(watcher) > revision) continue;
      if (watcher.handle?.isSynced) notifyProgress(watcher);
      else behind.push(watcher);
    }
    if (behind.length === 0) return;
    watchers = behind;
  }
}
