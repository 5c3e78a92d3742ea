import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import type { Access } from "#/server/api/services/access.ts";
import { leaseService } from "#/server/api/services/lease-service.ts";
import type { Fetching } from "#/server/state/mvcc/fetching.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import { LeaseTimeToLiveRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import type { CallContext } from "#/server/lib/rpc/service.ts";
import { bytes, TestMachine } from "#/test/support/storage/test-machine.ts";

test("a user who may not read a lease's keys is denied even while a large write that changes them is partly applied", async () => {
  const member = new TestMachine();
  member.apply({ leaseGrant: { ID: 7n, TTL: 60n } });
  for (let i = 0; i < 3000; i++) member.put(`k${String(i)}`, "", i === 0 ? 7n : 0n);
  for (const name of ["root", "alice"]) member.apply({ authUserAdd: { name } });
  member.apply({ authUserGrantRole: { user: "root", role: "root" } });
  member.apply({ authEnable: {} });
  const { machine } = member;
  const { revision } = machine.auth;
  const success = [
    { request: { case: "requestDeleteRange" as const, value: { key: bytes("k"), rangeEnd: bytes("l") } } },
    { request: { case: "requestPut" as const, value: { key: bytes("secret"), lease: 7n } } },
  ];
  const finish = member.applyUntilLeaseChanges({
    header: { username: "root", authRevision: BigInt(revision) },
    txn: { success },
  });
  expect(machine.lessor.attachedKeys(7n)).toEqual([]);
  const node = { machine, read: (work: Fetching<unknown>) => member.run(work, finish) } as unknown as Node;
  const access = { requireCaller: async () => ({ username: "alice", revision }) } as unknown as Access;
  const request = create(LeaseTimeToLiveRequestSchema, { ID: 7n, keys: true });
  const response = leaseService(node, access, () => 0n).leaseTimeToLive(request, {} as CallContext);
  await expect(response).rejects.toThrow("permission-denied");
});
