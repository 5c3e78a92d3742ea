import { expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import type { NodeId } from "#/server/lib/base/ids.ts";
import type { Network } from "#/server/lib/ports/network.ts";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { message, N1, N2, N3, RecordingHandlers } from "#/test/support/network/peer-member.ts";
import { SimulatedNetwork } from "./simulated-network.ts";
import { SimulatedProcess } from "./simulated-process.ts";
import { VirtualTime } from "./virtual-time.ts";

const random = seededRandom(1);

function join(
  time: VirtualTime,
  network: SimulatedNetwork,
  id: NodeId,
): { readonly handlers: RecordingHandlers; readonly connection: Network } {
  const process = new SimulatedProcess({ time, random, skew: { rate: 1, unixOffsetMs: 0 }, diesAt: () => false });
  const handlers = new RecordingHandlers(id);
  const peers = [N1, N2, N3].map((peer) => ({ id: peer, peerUrls: [] }));
  return { handlers, connection: network.connect({ process, handlers, peerUrls: [String(id)] }, peers) };
}

test.each([
  ["the network notifies a removed member of its removal", N1, true],
  ["the network does not treat a member as removed when it forwards a removed member's proposal", N3, false],
])("%s", async (_, author, isNotified) => {
  const time = new VirtualTime();
  const network = new SimulatedNetwork(time, random);
  const [sender, receiver] = [join(time, network, N1), join(time, network, N2)];
  receiver.handlers.removedIds.add(author);
  sender.connection.send([message({ type: MessageType.Prop, from: author })]);
  await time.run(100, () => undefined);
  expect(sender.handlers.wasRemoved).toBe(isNotified);
});
