/** The settings of a watch stream: the fragment size and the interval between progress notifications. */
export interface WatchLimits {
  /** A response above this is split, if its watcher allows that. */
  readonly fragmentBytes: number;
  readonly progressIntervalMs: number;
}
