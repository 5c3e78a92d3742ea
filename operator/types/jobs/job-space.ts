/** The disk space of a Job that holds a snapshot. */
export interface JobSpace {
  /** The Job cannot succeed with less. It is 0 if the snapshot's size is unknown. */
  readonly minBytes: number;
  /** The size of a scratch volume that is enough, in whole gibibytes. */
  readonly volumeBytes: number;
  /** The limit of the pod's ephemeral storage, if it has one and no scratch volume. */
  readonly limitBytes: number | undefined;
}
