/** The size of a case's store and the lengths of its phases. Options can override each of them. */
export interface Extent {
  readonly pods: number;
  /** The updates that are sent at full speed before the warm-up. */
  readonly agingUpdates: number;
  readonly warmUpSeconds: number;
  readonly seconds: number;
  /** How long the watches stay open after the load, before the memory is read again. 0 leaves out that phase. */
  readonly quietSeconds: number;
}

/** A cluster that the steady load runs against. It has mutual TLS, and one API server for each member. */
export interface SteadyCase extends Extent {
  /** The value of --case. */
  readonly name: string;
  readonly title: string;
  readonly members: number;
  /** Updates per second, including creates and deletes. */
  readonly rate: number;
  /** Namespace lists per second. */
  readonly listRate?: number;
  /** The round trip that relays add between the members. */
  readonly roundTripMs?: number;
  /** The highest ratios Kvorum ÷ etcd that meet this case's own targets. They take precedence over the common ones. */
  readonly maxRatios?: Readonly<Record<string, number>>;
  /** Whether the common targets do not apply. */
  readonly hasOnlyOwnTargets?: boolean;
}

export const DEFAULT_EXTENT: Extent = {
  pods: 30_000,
  agingUpdates: 20_000,
  warmUpSeconds: 20,
  seconds: 40,
  quietSeconds: 0,
};

export const CASES: readonly SteadyCase[] = [
  { ...DEFAULT_EXTENT, name: "one", title: "one member", members: 1, rate: 500 },
  { ...DEFAULT_EXTENT, name: "three", title: "three members", members: 3, rate: 150, maxRatios: { cpuPercent: 1 } },
  {
    ...DEFAULT_EXTENT,
    name: "zones",
    title: "three members, 2 ms apart",
    members: 3,
    rate: 75,
    roundTripMs: 2,
    maxRatios: { writeMedianMs: 0.7 },
  },
  {
    ...DEFAULT_EXTENT,
    name: "regions",
    title: "three members, 10 ms apart",
    members: 3,
    rate: 100,
    roundTripMs: 10,
    maxRatios: { updateMedianMs: 0.6 },
  },
  {
    ...DEFAULT_EXTENT,
    name: "lists",
    title: "three members with lists",
    members: 3,
    rate: 50,
    listRate: 1,
    maxRatios: { listMedianMs: 1.3 },
    hasOnlyOwnTargets: true,
  },
  {
    name: "small",
    title: "one member with a small store",
    members: 1,
    rate: 100,
    pods: 10_000,
    // A burst would add to the memory that this case measures.
    agingUpdates: 0,
    // The Raft log in memory grows until its first cut, after 10,000 entries. The measured time spans a whole later cycle.
    warmUpSeconds: 180,
    seconds: 120,
    quietSeconds: 300,
    maxRatios: { anonymousMib: 2 },
    hasOnlyOwnTargets: true,
  },
  {
    name: "idle",
    title: "three idle members",
    members: 3,
    rate: 0,
    pods: 1000,
    agingUpdates: 0,
    warmUpSeconds: 30,
    // The kernel reports CPU time in steps of 10 ms, which is less than 0.01% of a core over this time.
    seconds: 120,
    quietSeconds: 0,
    maxRatios: { cpuPercent: 1 },
    hasOnlyOwnTargets: true,
  },
];

/** Returns the name of a case in the report. */
export function stepName({ title, rate }: SteadyCase): string {
  return rate === 0 ? title : `${title}, ${String(rate)} updates per second`;
}

/** Describes a case's store and phases, and warns if options have made it too short for its figures of memory. */
export function describeExtent(steadyCase: SteadyCase): string {
  const { name, rate, pods, agingUpdates, warmUpSeconds, seconds, quietSeconds } = steadyCase;
  const aging = agingUpdates === 0 ? "" : `${agingUpdates.toLocaleString("en-US")} updates at full speed and `;
  const load = `${pods.toLocaleString("en-US")} pods, ${String(seconds)} s after ${aging}a warm-up of ${String(warmUpSeconds)} s`;
  const full = CASES.find((each) => each.name === name);
  if (full === undefined || quietSeconds === 0) return load;
  const isLoadShort =
    rate * warmUpSeconds < full.rate * full.warmUpSeconds || rate * seconds < full.rate * full.seconds;
  return [
    `${load}, then ${String(quietSeconds)} s without requests`,
    ...(isLoadShort ? ["**The load was shortened**, so the memory may not have leveled off"] : []),
    ...(quietSeconds < full.quietSeconds ? ["**The quiet time was shortened**, so the memory may still fall"] : []),
  ].join(". ");
}
