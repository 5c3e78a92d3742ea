import { create } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { checkOverlaps } from "../../../../server/api/kv/txn-overlaps.ts";
import { runToCompletion } from "../../../../server/base/slices.ts";
import { RequestOpSchema, type RequestOp } from "../../../../server/proto/gen/rpc_pb.js";
import { bytes, text } from "../../../support/test-machine.ts";

type Plain =
  | { readonly put: string }
  | { readonly delete: readonly [string, string] }
  | { readonly success: readonly Plain[]; readonly failure: readonly Plain[] };

const key = fc.constantFrom("a", "b", "c", "d", "e");
const { operations } = fc.letrec<{ operations: Plain[]; operation: Plain }>((tie) => ({
  operations: fc.array(tie("operation"), { maxLength: 4, depthIdentifier: "txn" }),
  operation: fc.oneof(
    { depthSize: "small", depthIdentifier: "txn", withCrossShrink: true },
    fc.record({ put: key }),
    fc.record({ delete: fc.tuple(key, fc.oneof(fc.constant(""), key)) }),
    fc.record({ success: tie("operations"), failure: tie("operations") }),
  ),
}));

function operationOf(plain: Plain): RequestOp {
  if ("put" in plain)
    return create(RequestOpSchema, { request: { case: "requestPut", value: { key: bytes(plain.put) } } });
  if ("delete" in plain) {
    const [from, to] = plain.delete;
    const value = { key: bytes(from), rangeEnd: bytes(to) };
    return create(RequestOpSchema, { request: { case: "requestDeleteRange", value } });
  }
  const value = { success: plain.success.map(operationOf), failure: plain.failure.map(operationOf) };
  return create(RequestOpSchema, { request: { case: "requestTxn", value } });
}

/** As etcd does it: sets of keys, joined from the inside out. */
function naive(list: readonly Plain[]): {
  readonly puts: Set<string>;
  readonly deletes: (readonly [string, string])[];
} {
  const puts = new Set<string>();
  const deletes = list.flatMap((one) => ("delete" in one ? [one.delete] : []));
  const add = (name: string): void => {
    const isDeleted = deletes.some(([from, to]) => (to === "" ? name === from : name >= from && name < to));
    if (puts.has(name) || isDeleted) throw new Error("duplicate-key");
    puts.add(name);
  };
  for (const one of list) {
    if (!("success" in one)) continue;
    const [onSuccess, onFailure] = [naive(one.success), naive(one.failure)];
    for (const name of onSuccess.puts) add(name);
    for (const name of onFailure.puts) if (!onSuccess.puts.has(name)) add(name);
    for (const range of [...onSuccess.deletes, ...onFailure.deletes]) deletes.push(range);
  }
  for (const one of list) if ("put" in one) add(one.put);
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
  test("are refused exactly where etcd's own way refuses them", () => {
    fc.assert(
      fc.property(operations, (list) => {
        const found = outcome(() => runToCompletion(checkOverlaps(list.map(operationOf))));
        expect(found).toBe(outcome(() => void naive(list)));
      }),
      { numRuns: 5000 },
    );
  });

  test("are found among a hundred thousand in slices that are all short", () => {
    const many = Array.from({ length: 100_000 }, (_, at) => {
      const name = `k${String(at).padStart(6, "0")}`;
      return at % 2 === 0 ? { put: name } : { delete: [name, ""] as const };
    });
    const nested = [{ success: many, failure: many }].map(operationOf);
    let slices = 0;
    for (const _ of checkOverlaps(nested)) slices++;
    expect(slices).toBeGreaterThan(100);
    const last = { put: text(bytes("k000000")) };
    expect(() => runToCompletion(checkOverlaps([...nested, operationOf(last)]))).toThrow("duplicate-key");
  });
});
