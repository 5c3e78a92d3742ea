import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { nodeClock } from "#/server/lib/system/node-clock.ts";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";
import { PeerClient } from "#/server/consensus/transport/peer-client.ts";
import { isRemovalReport, Pipeline, type PipelineOptions } from "#/server/consensus/transport/pipeline.ts";

const SELF = 1n;
const OTHER = 2n;
const identity = { selfId: SELF, clusterId: 0xc1n, etcdVersion: "3.6.16", localPeerUrls: [] };

test.each<[string, boolean, { readonly status?: number; readonly cluster?: string; readonly from?: bigint }]>([
  ["of this member's own message", true, {}],
  ["of a message that it forwarded for another member", false, { from: OTHER }],
  ["by another cluster", false, { cluster: "c2" }],
  ["for another reason", false, { status: 412 }],
])(
  "a rejection %s counts as a report of this member's removal: %s",
  (_, expected, { status = 403, cluster = "c1", from = SELF }) => {
    const response = { status, headers: { "x-etcd-cluster-id": cluster }, body: Buffer.from("") };
    const message = makeMessage({ type: MessageType.Prop, from, to: 3n });
    expect(isRemovalReport(response, message, identity)).toBe(expected);
  },
);

test.each(["Prop", "ReadIndex"] as const)(
  "a %s is not posted again when a keep-alive connection breaks after the peer has received it",
  async (name) => {
    let posts = 0;
    const peer = createServer((request, response) => {
      if (++posts === 2) request.socket.resetAndDestroy();
      else response.writeHead(204).end();
    });
    await once(peer.listen(0, "127.0.0.1"), "listening");
    const client = new PeerClient({ clock: nodeClock, dialTimeoutMs: 5000 });
    onTestFinished(() => {
      client.close();
      peer.close();
    });
    const url = `http://127.0.0.1:${String((peer.address() as AddressInfo).port)}`;
    let onFinished: (() => void) | undefined;
    const pipeline = new Pipeline({
      identity,
      client,
      dataCheck: { headersFor: () => ({}) },
      urls: { pick: () => url, markUnreachable: () => {} },
      status: { markActive: () => {}, recordFailure: () => {} },
      mayPost: () => true,
      onSent: () => setImmediate(() => onFinished?.()),
      onLost: () => onFinished?.(),
    } as unknown as PipelineOptions);
    for (const type of [MessageType.Heartbeat, MessageType[name]]) {
      await new Promise<void>((resolve) => {
        onFinished = resolve;
        pipeline.push(makeMessage({ type, from: SELF, to: OTHER }));
      });
    }
    expect(posts).toBe(2);
  },
);
