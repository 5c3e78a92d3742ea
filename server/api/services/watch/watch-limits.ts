/** The settings of a watch stream: the fragment size and the interval between progress notifications. */
export interface WatchLimits {
  /** A response larger than this is split into fragments, if its watcher allows that. */
  readonly fragmentBytes: number;
  readonly progressIntervalMs: number;
}
