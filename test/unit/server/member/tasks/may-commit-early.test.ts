import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { InternalRaftRequestSchema } from "#/server/lib/proto/gen/raft_internal_pb.js";
import { PutRequestSchema, TxnRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { encodeCommand, type Command } from "#/server/member/tasks/command.ts";
import { mayCommitEarly } from "#/server/member/tasks/may-commit-early.ts";

const encode = (command: Command) => encodeCommand(command, 1n << 63n, { username: "root", revision: 3 });

test("of all requests, only writes of keys and grants of leases may commit early", () => {
  const names = Object.keys(InternalRaftRequestSchema.field).filter((name) => name !== "header" && name !== "ID");
  const allowed = names.filter((name) => mayCommitEarly(encode({ [name]: {} })));
  expect(allowed).toEqual(["put", "deleteRange", "txn", "leaseGrant"]);
});

test("the entries of the hand-written codecs may commit early", () => {
  expect(mayCommitEarly(encode({ put: create(PutRequestSchema, { key: Uint8Array.of(1) }) }))).toBe(true);
  expect(mayCommitEarly(encode({ txn: create(TxnRequestSchema) }))).toBe(true);
});

test("a truncated request may not commit early", () => {
  expect(mayCommitEarly(encode({ put: {} }).subarray(0, -1))).toBe(false);
});
