// The Go clients have the same settings in `shared/driver`.
export const LEASE_TTL_SECONDS = 10;
export const KEY_UPDATE_SECONDS = 30;
export const SERVED_TIMEOUT_SECONDS = 60;

/** With twice as many, etcd loses leases on two cores while they connect. */
export const DEFAULT_AGENTS = 1000;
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

/** Shrinks every case with fewer agents than the default. More agents enlarge only the crowd. */
export function sizesFor(agents: number): Sizes {
  const unit = Math.min(agents, DEFAULT_AGENTS);
  return {
    agents,
    fewAgents: Math.round(agents / 10),
    leases: 5 * unit,
    leaseConnections: Math.round(unit / 10),
    revisions: 20 * unit,
    fewWatches: 2 * unit,
    manyWatches: 10 * unit,
    connections: 5 * unit,
  };
}
