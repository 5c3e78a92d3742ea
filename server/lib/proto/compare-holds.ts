import { compareBytes } from "../base/bytes.ts";
import {
  Compare_CompareResult as CompareResult,
  Compare_CompareTarget as CompareTarget,
  type Compare,
} from "./gen/rpc_pb.js";

/**
 * The fields of a key that a compare can test. The version and the revisions are numbers in the store and bigints in
 * protobuf messages. The lease and the value are read only when needed.
 */
export interface ComparedKey {
  readonly version: number | bigint;
  readonly createRevision: number | bigint;
  readonly modRevision: number | bigint;
  lease(): bigint;
  value(): Uint8Array;
}

const EMPTY = new Uint8Array();
const MISSING_KEY: ComparedKey = { version: 0, createRevision: 0, modRevision: 0, lease: () => 0n, value: () => EMPTY };

/**
 * Checks whether a transaction's compare holds for a key (etcd txn/txn.go). Pass undefined if the key does not exist.
 */
export function compareHolds(compare: Compare, key: ComparedKey | undefined): boolean {
  // A missing key counts as all zeros. A missing value is not the empty value, so every value compare fails.
  if (!key && compare.target === CompareTarget.VALUE) return false;
  const order = compareWithKey(compare, key ?? MISSING_KEY);
  switch (compare.result) {
    case CompareResult.EQUAL:
      return order === 0;
    case CompareResult.NOT_EQUAL:
      return order !== 0;
    case CompareResult.GREATER:
      return order > 0;
    case CompareResult.LESS:
      return order < 0;
    default:
      // As in etcd, a compare with an unknown operator succeeds.
      return true;
  }
}

function compareWithKey(compare: Compare, key: ComparedKey): number {
  switch (compare.target) {
    case CompareTarget.VERSION:
      return compareNumbers(key.version, expectedNumber(compare, "version"));
    case CompareTarget.CREATE:
      return compareNumbers(key.createRevision, expectedNumber(compare, "createRevision"));
    case CompareTarget.MOD:
      return compareNumbers(key.modRevision, expectedNumber(compare, "modRevision"));
    case CompareTarget.LEASE:
      return compareNumbers(key.lease(), expectedNumber(compare, "lease"));
    case CompareTarget.VALUE: {
      const { targetUnion } = compare;
      return compareBytes(key.value(), targetUnion.case === "value" ? targetUnion.value : EMPTY);
    }
    default:
      // etcd treats an unknown target as equal.
      return 0;
  }
}

/** Returns the number to compare with. Returns 0 if the `targetUnion` oneof is unset or holds a different field. */
function expectedNumber(compare: Compare, name: "version" | "createRevision" | "modRevision" | "lease"): bigint {
  const { targetUnion } = compare;
  return targetUnion.case === name ? targetUnion.value : 0n;
}

function compareNumbers(a: number | bigint, b: bigint): number {
  if (a < b) return -1;
  return a > b ? 1 : 0;
}
