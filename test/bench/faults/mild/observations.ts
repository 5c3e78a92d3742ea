import type { Call, History } from "../history.ts";

/** The things for which each application waits until the faults are over. */
export const WAITS = ["watch", "watch-from-revision", "lock", "campaign", "observe"] as const;
export type Wait = (typeof WAITS)[number];

/** A member's response to a grant or a renewal of a short lease. `sentMs` is the start of the call. */
interface Acknowledgment {
  readonly lease: number;
  readonly sentMs: number;
  readonly ttlSeconds: number;
}

/** The fields of each kind of record that the driver's step `applications` prints, apart from puts and gets. */
interface Fields {
  granted: Acknowledgment;
  renewed: Acknowledgment;
  /** The put of a short lease's key succeeded. */
  attached: { readonly lease: number };
  /** A watch delivered the deletion of that key. */
  deleted: { readonly lease: number };
  /** No more grants or renewals of short leases follow. */
  "renewals-ended": object;
  /** A watch on the keys of the short leases ended. */
  "busy-watch-ended": { readonly member: number; readonly error: string };
  /** An application began to keep a lease alive. */
  keepalive: { readonly application: number; readonly id: string };
  "keepalive-ended": { readonly application: number };
  /** A quiet watch delivered a response without events. */
  "empty-response": { readonly application: number };
  /** A gRPC stream ended. The Go client usually opens another one, without telling the application. */
  "stream-ended": { readonly application: number; readonly method: string; readonly error: string };
  /** An application is about to write its watched key, unlock and resign. */
  releasing: { readonly application: number };
  "wait-ended": { readonly application: number; readonly wait: Wait; readonly error?: string };
  /** A raw stream that requires a leader ended. */
  "leader-stream-ended": { readonly member: number; readonly method: string; readonly error: string };
}

/** One line of the driver's output. `atMs` is the time of the observation. */
export type Observation =
  Call | { [K in keyof Fields]: Fields[K] & { readonly kind: K; readonly atMs: number } }[keyof Fields];

/** One fault, and the time until the next one begins. */
export interface Round {
  readonly startMs: number;
  readonly endMs: number;
  /** An upper bound of the round's longest cut, pause or stall, as measured. */
  readonly outageMs: number;
}

/** Returns the observations of one kind. */
export function ofKind<K extends keyof Fields>(
  observations: readonly Observation[],
  kind: K,
): readonly Extract<Observation, { readonly kind: K }>[] {
  return observations.filter((each): each is Extract<Observation, { readonly kind: K }> => each.kind === kind);
}

/** Returns the puts and gets, in the form that the checks of the hard faults take. */
export function callHistory(observations: readonly Observation[]): History {
  return {
    calls: observations.filter((each): each is Call => each.kind === "put" || each.kind === "get"),
    holders: [],
  };
}
