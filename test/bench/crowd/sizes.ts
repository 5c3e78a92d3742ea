// The Go clients have the same settings in `shared/driver`.
export const LEASE_TTL_SECONDS = 10;
export const KEY_UPDATE_SECONDS = 30;
export const SERVED_TIMEOUT_SECONDS = 60;

export const DEFAULT_AGENTS = 2000;
export const MIN_AGENTS = 20;
export const VALUE_BYTES = 256;
/** The changes per second of the prefix that all agents watch. */
export const SHARED_RATE = 1;
/** The least time after which a lease that is no longer renewed has expired, even if an election has extended it. */
export const PHASE_SECONDS = LEASE_TTL_SECONDS + 3;

/** The sizes of all cases. */
export interface Sizes {
  readonly agents: number;
  /** The agents of the small run, which the CPU time and the memory of the crowd are compared with. */
  readonly fewAgents: number;
  readonly leases: number;
  readonly leaseConnections: number;
  readonly revisions: number;
  readonly fewWatches: number;
  readonly manyWatches: number;
  readonly connections: number;
}

/** Scales every case with the number of agents. */
export function sizesFor(agents: number): Sizes {
  return {
    agents,
    fewAgents: Math.round(agents / 10),
    leases: Math.round(2.5 * agents),
    leaseConnections: Math.round(agents / 20),
    revisions: 10 * agents,
    fewWatches: agents,
    manyWatches: 5 * agents,
    connections: Math.round(2.5 * agents),
  };
}
