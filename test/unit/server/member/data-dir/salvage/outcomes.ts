import { expect } from "vitest";
import { bucketKey } from "#/server/storage/backend/buckets.ts";
import { ConfChangeTransition, ConfChangeType } from "#/server/lib/proto/raft-message.ts";
import { entryOfConfChange } from "#/server/consensus/raft/conf-change.ts";
import { bytes } from "#/test/support/storage/test-machine.ts";
import { put } from "../stopped-member.ts";
import { damagedMember, salvageMember, spoilValue } from "./damaged-member.ts";

/** Revisions 2 to 5. */
export const HISTORY = [put("a", "old"), put("b"), put("a", "new"), put("c")];
export const ALL_VALUES = { a: "new", b: "1", c: "1" };
export const ADD_USER = { authUserAdd: { name: "alice", options: { noPassword: true } } };

export const salvaged = async (setup) => salvageMember(await damagedMember({ stored: HISTORY, ...setup }));
export const inBucket = (bucket) => ({
  first: bucketKey(bucket, Uint8Array.of(0)),
  last: bucketKey(bucket, Uint8Array.of(255)),
});

/** Salvages a member that has stored `HISTORY`, unless `setup` says otherwise. */
export async function expectOutcome(setup, dropped, values, revision = 5) {
  const result = await salvaged(setup);
  expect([result.dropped, result.values, result.revision]).toEqual([dropped, values, revision]);
}

/** Damages only the read with this number. */
export function onRead(number) {
  let reads = 0;
  return (record) => (++reads === number ? spoilValue(record) : record);
}

/** Returns an entry that adds a learner whose ID sorts after the member's. */
export function addLearner(isV2 = false) {
  const change = { type: ConfChangeType.AddLearnerNode, nodeId: 2n ** 64n - 1n };
  const context = bytes(`{"id":${change.nodeId},"peerURLs":["http://other"],"isLearner":true}`);
  return entryOfConfChange(
    isV2 ? { transition: ConfChangeTransition.Auto, changes: [change], context } : { id: 0n, ...change, context },
  );
}
