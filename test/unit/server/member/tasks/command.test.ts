import { create, toBinary, type MessageInitShape } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { InternalRaftRequestSchema } from "#/server/lib/proto/gen/raft_internal_pb.js";
import { TxnRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { decodeTxn, decodeTxnInSlices } from "#/server/lib/proto/nested-requests.ts";
import { encodeCommand } from "#/server/member/tasks/command.ts";
import { encodeFreely, LIBERTIES } from "#/test/support/clients/free-encoding.ts";
import { TEST_SEED } from "#/test/support/harness/test-seed.ts";

type Txn = MessageInitShape<typeof TxnRequestSchema>;

function sampleTxn(deletions: number, levels: number): Txn {
  const key = Buffer.from("m");
  const deletion = { request: { case: "requestDeleteRange", value: { key } } } as const;
  const put = { request: { case: "requestPut", value: { key, value: Buffer.alloc(20_000) } } } as const;
  const success =
    levels === 1
      ? [put, ...Array.from({ length: deletions }, () => deletion)]
      : [deletion, { request: { case: "requestTxn", value: sampleTxn(deletions, levels - 1) } } as const, {}];
  return { compare: [{ key }, { key, rangeEnd: key, result: 1 }], success, failure: [deletion] };
}

test.each(LIBERTIES)("the log entry of a transaction does not depend on its encoding: %s", (liberty) => {
  const random = seededRandom(TEST_SEED);
  for (const txn of [sampleTxn(1, 1), sampleTxn(1500, 1), sampleTxn(1500, 8), sampleTxn(1, 9)]) {
    const request = create(InternalRaftRequestSchema, { txn, header: { ID: 7n } });
    const expected = Buffer.from(toBinary(InternalRaftRequestSchema, request));
    const wire = encodeFreely(TxnRequestSchema, create(TxnRequestSchema, txn), [liberty], random);
    for (const decoded of [decodeTxn(wire), runToCompletion(decodeTxnInSlices(wire))])
      expect(expected.equals(encodeCommand({ txn: decoded }, 7n, undefined))).toBe(true);
  }
});
