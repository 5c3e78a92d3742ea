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
}

export const CASES: readonly SteadyCase[] = [
  { name: "one", title: "one member", members: 1, rate: 500 },
  { name: "three", title: "three members", members: 3, rate: 150 },
  {
    name: "zones",
    title: "three members, mutual TLS, 2 ms apart",
    members: 3,
    rate: 150,
    hasTls: true,
    roundTripMs: 2,
  },
];
