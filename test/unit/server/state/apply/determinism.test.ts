import { toBinary } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmType,
  Compare_CompareTarget as Target,
  file_rpc,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes, TestMachine } from "#/test/support/storage/test-machine.ts";
import type { RequestInit } from "#/test/support/storage/test-machine.ts";
import { searchSize } from "#/test/support/harness/test-seed.ts";

const key = fc.constantFrom("a", "b", "c", "d").map(bytes);
const keys = fc.record({ key, rangeEnd: fc.constantFrom("", "d", "\0").map(bytes) });
const value = fc.string({ maxLength: 3 }).map(bytes);
const lease = fc.constantFrom(0n, 0n, 1n, 2n);
const put = fc.record({
  key,
  value,
  lease,
  prevKv: fc.boolean(),
  ignoreLease: fc.boolean(),
});
const putIgnoringValue = fc.record({ key, ignoreValue: fc.constant(true), lease });
const compare = fc.oneof(
  key.map((k) => ({ key: k, target: Target.VERSION, targetUnion: { case: "version" as const, value: 1n } })),
  fc.tuple(key, value).map(([k, v]) => ({
    key: k,
    rangeEnd: bytes("\0"),
    target: Target.VALUE,
    targetUnion: { case: "value" as const, value: v },
  })),
  fc.tuple(key, lease).map(([k, l]) => ({
    key: k,
    target: Target.LEASE,
    targetUnion: { case: "lease" as const, value: l },
  })),
);
const op = fc.oneof(
  put.map((p) => ({ request: { case: "requestPut" as const, value: p } })),
  putIgnoringValue.map((p) => ({ request: { case: "requestPut" as const, value: p } })),
  keys.map((range) => ({ request: { case: "requestDeleteRange" as const, value: { ...range, prevKv: true } } })),
  keys.map((range) => ({ request: { case: "requestRange" as const, value: range } })),
);
const request: fc.Arbitrary<RequestInit> = fc.oneof(
  { weight: 6, arbitrary: put.map((p) => ({ put: p })) },
  { weight: 2, arbitrary: putIgnoringValue.map((p) => ({ put: p })) },
  { weight: 2, arbitrary: fc.tuple(key, key).map(([k, end]) => ({ deleteRange: { key: k, rangeEnd: end } })) },
  {
    weight: 4,
    arbitrary: fc
      .tuple(fc.array(compare, { maxLength: 2 }), fc.array(op, { maxLength: 6 }), fc.array(op, { maxLength: 3 }))
      .map(([compares, success, failure]) => ({ txn: { compare: compares, success, failure } })),
  },
  { weight: 1, arbitrary: fc.nat(40).map((revision) => ({ compaction: { revision: BigInt(revision) } })) },
  {
    weight: 2,
    arbitrary: fc.tuple(lease, fc.nat(9)).map(([ID, ttl]) => ({ leaseGrant: { ID, TTL: BigInt(ttl) } })),
  },
  { weight: 1, arbitrary: lease.map((ID) => ({ leaseRevoke: { ID } })) },
  {
    weight: 1,
    arbitrary: fc.constantFrom(AlarmAction.ACTIVATE, AlarmAction.DEACTIVATE).map((action) => ({
      alarm: { action, memberID: 1n, alarm: AlarmType.NOSPACE },
    })),
  },
);

/** It caches nothing, and writes each change as a piece of its own. */
const SMALL_MEMBER = { valueCacheBytes: 0, pieceBytes: 1 };

/** An event that happens to one member between entries and must not affect the replicated state. */
const localEvent = fc.constantFrom("none", "none", "flush", "restart", "compact");

function applyLocalEvent(machine: TestMachine, event: string): TestMachine {
  if (event === "flush") machine.flush();
  if (event === "compact") machine.finishCompactions();
  return event === "restart" ? machine.restarted(SMALL_MEMBER) : machine;
}

/** Returns a lease's keys in sorted order, because a restarted member attaches them in the order of its index. */
function attachedKeys({ machine }: TestMachine, id: bigint): readonly string[] {
  return machine.lessor.attachedKeys(id).toSorted();
}

/** Lists the changed keys and their versions, whether or not the member has written them in pieces. */
function replicatedChanges({ changes, piecedChanges }) {
  return [...(piecedChanges?.batches() ?? [changes])].flat().map(({ name, version }) => ({ name, version }));
}

/** Returns the response's bytes. */
function responseOf(member: TestMachine, { response }) {
  const message = response && member.resolve(response);
  return (
    message &&
    toBinary(
      file_rpc.messages.find(({ typeName }) => typeName === message.$typeName),
      message,
    )
  );
}

test("members that apply the same entries have the same state despite local flushes, restarts, compactions and pieces", async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(request, localEvent, fc.boolean()), { maxLength: 50, size: "max" }), (steps) => {
      let leader = new TestMachine();
      let follower = new TestMachine(SMALL_MEMBER);
      // Only the leader expires leases. That difference must not affect the state.
      leader.machine.lessor.promote(0, 0);
      for (const [init, event, isClientWaiting] of steps) {
        const leaderOutcome = leader.apply(init);
        const followerOutcome = follower.apply(init, isClientWaiting);
        if (isClientWaiting) expect(responseOf(follower, followerOutcome)).toEqual(responseOf(leader, leaderOutcome));
        expect([followerOutcome.fault, followerOutcome.revision, replicatedChanges(followerOutcome)]).toEqual([
          leaderOutcome.fault,
          leaderOutcome.revision,
          replicatedChanges(leaderOutcome),
        ]);
        follower = applyLocalEvent(follower, event);
      }
      leader.finishCompactions();
      follower.finishCompactions();
      expect(follower.rows()).toEqual(leader.rows());
      expect(follower.hashAll("everything")).toBe(leader.hashAll("everything"));
      const firstUncompactedRevision = Math.max(0, leader.machine.mvcc.compactRevision) + 1;
      if (firstUncompactedRevision <= leader.machine.mvcc.currentRevision)
        expect(follower.hashKv(firstUncompactedRevision)).toEqual(leader.hashKv(firstUncompactedRevision));
      for (const id of [1n, 2n]) expect(attachedKeys(follower, id)).toEqual(attachedKeys(leader, id));
      leader = leader.restarted();
      expect(leader.hashKv()).toEqual(follower.hashKv());
    }),
    { numRuns: searchSize(300) },
  );
});

test("a range within a transaction returns what the operations before it have left, even after later entries", async () => {
  const all = { key: bytes("a"), rangeEnd: bytes("\0") };
  const ops = fc.array(op, { maxLength: 4 });
  await fc.assert(
    fc.property(fc.array(put, { maxLength: 4 }), ops, ops, (puts, before, after) => {
      const [whole, prefix] = [new TestMachine(SMALL_MEMBER), new TestMachine()];
      for (const member of [whole, prefix]) for (const each of puts) member.apply({ put: { ...each, lease: 0n } });
      const range = { request: { case: "requestRange" as const, value: all } };
      const { response } = whole.apply({ txn: { success: [...before, range, ...after] } });
      fc.pre(response !== undefined);
      whole.delete("a", "\0");
      prefix.apply({ txn: { success: before } });
      const { kvs, count } = whole.resolve(response).responses[before.length].response.value;
      const expected = prefix.range(all);
      expect([kvs, count]).toEqual([expected.kvs, expected.count]);
    }),
    { numRuns: searchSize(300) },
  );
});
