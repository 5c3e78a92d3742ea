import { create } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { checkOverlaps } from "#/server/api/services/kv/txn-overlaps.ts";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { RequestOpSchema, type RequestOp } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes, text } from "#/test/support/storage/test-machine.ts";

type OpSpec =
  | { readonly put: string }
  | { readonly delete: readonly [string, string] }
  | { readonly success: readonly OpSpec[]; readonly failure: readonly OpSpec[] };

const key = fc.constantFrom("a", "b", "c", "d", "e");
const { operations } = fc.letrec<{ operations: OpSpec[]; operation: OpSpec }>((tie) => ({
  operations: fc.array(tie("operation"), { maxLength: 4, depthIdentifier: "txn" }),
  operation: fc.oneof(
    { depthSize: "small", depthIdentifier: "txn", withCrossShrink: true },
    fc.record({ put: key }),
    fc.record({ delete: fc.tuple(key, fc.oneof(fc.constant(""), key)) }),
    fc.record({ success: tie("operations"), failure: tie("operations") }),
  ),
}));

function toRequestOp(spec: OpSpec): RequestOp {
  if ("put" in spec)
    return create(RequestOpSchema, { request: { case: "requestPut", value: { key: bytes(spec.put) } } });
  if ("delete" in spec) {
    const [from, to] = spec.delete;
    const value = { key: bytes(from), rangeEnd: bytes(to) };
    return create(RequestOpSchema, { request: { case: "requestDeleteRange", value } });
  }
  const value = { success: spec.success.map(toRequestOp), failure: spec.failure.map(toRequestOp) };
  return create(RequestOpSchema, { request: { case: "requestTxn", value } });
}

/** Checks for overlaps with etcd's algorithm, which merges sets of keys from the innermost transaction outward. */
function referenceCheck(list: readonly OpSpec[]): {
  readonly puts: Set<string>;
  readonly deletes: (readonly [string, string])[];
} {
  const puts = new Set<string>();
  const deletes = list.flatMap((op) => ("delete" in op ? [op.delete] : []));
  const add = (name: string): void => {
    const isDeleted = deletes.some(([from, to]) => (to === "" ? name === from : name >= from && name < to));
    if (puts.has(name) || isDeleted) throw new Error("duplicate-key");
    puts.add(name);
  };
  for (const op of list) {
    if (!("success" in op)) continue;
    const [onSuccess, onFailure] = [referenceCheck(op.success), referenceCheck(op.failure)];
    for (const name of onSuccess.puts) add(name);
    for (const name of onFailure.puts) if (!onSuccess.puts.has(name)) add(name);
    for (const range of [...onSuccess.deletes, ...onFailure.deletes]) deletes.push(range);
  }
  for (const op of list) if ("put" in op) add(op.put);
  return { puts, deletes };
}

function outcome(check: () => void): string {
  try {
    check();
    return "fine";
  } catch (error) {
    return (error as Error).message;
  }
}

describe("operations that write a key twice", () => {
  test("a transaction is rejected in exactly the cases in which etcd's algorithm rejects it", async () => {
    await fc.assert(
      fc.property(operations, (list) => {
        const actual = outcome(() => runToCompletion(checkOverlaps(list.map(toRequestOp))));
        expect(actual).toBe(outcome(() => void referenceCheck(list)));
      }),
      { numRuns: 5000 },
    );
  });

  test("a duplicate key is detected among 100,000 operations, and the check runs in many time slices", () => {
    const many = Array.from({ length: 100_000 }, (_, index) => {
      const name = `k${String(index).padStart(6, "0")}`;
      return index % 2 === 0 ? { put: name } : { delete: [name, ""] as const };
    });
    const nested = [{ success: many, failure: many }].map(toRequestOp);
    let slices = 0;
    for (const _ of checkOverlaps(nested)) slices++;
    expect(slices).toBeGreaterThan(100);
    const last = { put: text(bytes("k000000")) };
    expect(() => runToCompletion(checkOverlaps([...nested, toRequestOp(last)]))).toThrow("duplicate-key");
  });
});
