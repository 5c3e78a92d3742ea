import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { methodCodec } from "#/server/client/calls.ts";
import { KV, ResponseOpSchema, TxnResponseSchema } from "#/server/lib/proto/gen/rpc_pb.js";

/** etcd's limit on the operations in one txn, which also bounds the nesting depth. */
const LEVELS = 128;

test("decodes a txn response that is nested as deeply as servers allow", () => {
  let response = create(TxnResponseSchema, { succeeded: true });
  for (let level = 0; level < LEVELS; level++) {
    const inner = create(ResponseOpSchema, { response: { case: "responseTxn", value: response } });
    response = create(TxnResponseSchema, { succeeded: true, responses: [inner] });
  }
  expect(methodCodec(KV.method.txn).decode(Buffer.from(toBinary(TxnResponseSchema, response)))).toEqual(response);
});
