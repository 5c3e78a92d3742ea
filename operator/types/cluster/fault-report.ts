import { IMPAIRMENT_CAUSES, type ImpairmentCause } from "../../../server/lib/base/impairment-cause.ts";

/** The faults that a member reports about itself, whether or not it serves clients. */
export interface FaultReport {
  /** Present while the member sends its clients to the others, because it is cut off or its disk has stalled. */
  readonly impairment?: Impairment;
  /** The first finding in each damaged file. */
  readonly damage?: readonly Finding[];
  /** Present if that damage keeps the member from starting. */
  readonly refusesToStart?: true;
  /** The last complete pass over its data that the process was asked for. */
  readonly verification?: Verification;
  /** Present if a standby's member has found that it has entries which the primary's history lacks. */
  readonly diverged?: true;
}

/** Proof that a file does not hold what the member wrote. A failed system call is never a finding. */
export interface Finding {
  readonly file: string;
  readonly reason: string;
  readonly key?: string;
  readonly revision?: number;
}

/** Clean: the pass found nothing. Failed: it could not read a file, for a reason that is not damage. */
export const VERIFICATION_STATES = ["Running", "Clean", "Damaged", "Failed"] as const;

/** A pass over all of a member's data, which began after the request with the ID `request`. */
export interface Verification {
  readonly request: string;
  readonly state: (typeof VERIFICATION_STATES)[number];
  readonly error?: string;
}

/** The name in the status of each cause of an impairment, by the name that a member reports. */
export const IMPAIRMENTS = {
  "no-leader": "NoLeader",
  "no-quorum": "NoQuorum",
  "wal-stalled": "WalStalled",
  "store-stalled": "StoreStalled",
} as const satisfies Record<ImpairmentCause, string>;

/** Why a member is impaired. */
export type Impairment = (typeof IMPAIRMENTS)[ImpairmentCause];

const IMPAIRMENT_TEXTS = {
  NoLeader: IMPAIRMENT_CAUSES["no-leader"],
  NoQuorum: IMPAIRMENT_CAUSES["no-quorum"],
  WalStalled: IMPAIRMENT_CAUSES["wal-stalled"],
  StoreStalled: IMPAIRMENT_CAUSES["store-stalled"],
} as const satisfies Record<Impairment, string>;

/** Describes an impaired member, for use in messages. */
export function impairmentMessage(name: string, impairment: Impairment): string {
  return `${name} is impaired (${impairment}): ${IMPAIRMENT_TEXTS[impairment]}`;
}
