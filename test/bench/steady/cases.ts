/** A cluster that the steady load runs against. */
export interface SteadyCase {
  /** The value of --case. */
  readonly name: string;
  readonly title: string;
  readonly members: number;
  /** Updates per second. */
  readonly rate: number;
  /** Whether clients and peers use mutual TLS. */
  readonly hasTls?: boolean;
  /** The round trip that relays add between the members. */
  readonly roundTripMs?: number;
  /** The highest ratios Kvorum ÷ etcd that meet this case's own targets. They take precedence over those of all cases. */
  readonly maxRatios?: Readonly<Record<string, number>>;
}

export const CASES: readonly SteadyCase[] = [
  { name: "one", title: "one member", members: 1, rate: 500, maxRatios: { listMedianMs: 1 } },
  { name: "three", title: "three members", members: 3, rate: 150 },
  {
    name: "zones",
    title: "three members, mutual TLS, 2 ms apart",
    members: 3,
    rate: 75,
    hasTls: true,
    roundTripMs: 2,
    maxRatios: { writeMedianMs: 0.7 },
  },
  {
    name: "regions",
    title: "three members, 10 ms apart",
    members: 3,
    rate: 100,
    roundTripMs: 10,
    maxRatios: { updateMedianMs: 0.6 },
  },
];

/** Returns the name of a case in the report. */
export function stepName({ title, rate }: SteadyCase): string {
  return `${title}, ${String(rate)} updates per second`;
}
