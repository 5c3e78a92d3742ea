import { expect, test } from "vitest";
import { MessageType } from "../../../server/proto/raft-message.ts";
import { makeMessage } from "../../../server/raft/make-message.ts";
import { isRemoval } from "../../../server/transport/pipeline.ts";

const SELF = 1n;
const OTHER = 2n;
const identity = { selfId: SELF, clusterId: 0xc1n, etcdVersion: "3.6.16", localPeerUrls: [] };

test.each<[string, boolean, { readonly status?: number; readonly cluster?: string; readonly from?: bigint }]>([
  ["of this member's own message", true, {}],
  ["of a message that it has passed on for another member", false, { from: OTHER }],
  ["by another cluster", false, { cluster: "c2" }],
  ["for another reason", false, { status: 412 }],
])("a refusal %s is this member's removal: %s", (_, expected, { status = 403, cluster = "c1", from = SELF }) => {
  const answer = { status, headers: { "x-etcd-cluster-id": cluster }, body: Buffer.from("") };
  const message = makeMessage({ type: MessageType.Prop, from, to: 3n });
  expect(isRemoval(answer, message, identity)).toBe(expected);
});
