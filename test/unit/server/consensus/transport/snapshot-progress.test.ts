import { once } from "node:events";
import type { ClientRequest } from "node:http";
import { expect, onTestFinished, test, vi } from "vitest";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { PeerClient } from "#/server/consensus/transport/peer-client.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { connectedPair, message, N2 } from "#/test/support/network/peer-member.ts";

const confState = { voters: [N2], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

test("a snapshot sender waits as long as the receiver's import makes progress, and aborts after ten minutes without progress", async () => {
  const clock = new ManualClock();
  const [sender, receiver] = await connectedPair({ clock });
  const importing = Promise.withResolvers<(() => void) | undefined>();
  receiver.handlers.onSnapshot = async (_message, body, onProgress?: () => void) => {
    for await (const _ of body);
    importing.resolve(onProgress);
    await new Promise(() => {});
  };
  const open = vi.spyOn(PeerClient.prototype, "open");
  onTestFinished(() => open.mockRestore());
  const snapshot = { data: undefined, metadata: { index: 7, term: 2, confState } };
  sender.network.sendSnapshot(message({ type: MessageType.Snap, to: N2, term: 2, snapshot }), {
    sizeBytes: 0,
    read: async function* () {},
    release: async () => {},
  });
  const onProgress = await importing.promise;
  const request = open.mock.results[open.mock.calls.findIndex(([{ path }]) => path === "/raft/snapshot")]
    ?.value as ClientRequest;
  for (let i = 0; i < 3; i++) {
    clock.advance(9 * 60_000);
    onProgress?.();
    await once(request, "information");
  }
  expect(request.destroyed).toBe(false);
  clock.advance(10 * 60_000);
  expect(request.destroyed).toBe(true);
});
