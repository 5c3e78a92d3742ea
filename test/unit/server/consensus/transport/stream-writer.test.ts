import { once } from "node:events";
import { createServer, get } from "node:http";
import { expect, onTestFinished, test } from "vitest";
import { EntryType, MessageType } from "#/server/lib/proto/raft-message.ts";
import { EncodedEntries } from "#/server/consensus/transport/message-codec.ts";
import { StreamWriter } from "#/server/consensus/transport/stream-writer.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { message, N2 } from "#/test/support/network/peer-member.ts";

test("reports every byte as sent, including those that waited for a slow peer", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  let sentBytes = 0;
  let receivedBytes = 0;
  get({ host: "127.0.0.1", port: server.address().port }, (response) => {
    response.on("data", (chunk) => (receivedBytes += chunk.length)).on("error", () => undefined);
  });
  const [, response] = await once(server, "request");
  const writer = new StreamWriter({
    kind: "message",
    clock: new ManualClock(),
    onSent: (bytes) => (sentBytes += bytes),
    onLost: () => undefined,
  });
  writer.attach(response);

  const entries = [{ type: EntryType.Normal, term: 2, index: 1, data: new Uint8Array(1024 * 1024) }];
  for (let i = 0; i < 32; i++) writer.push(message({ type: MessageType.App, to: N2, entries }), new EncodedEntries());
  const queuedBytes = writer.pendingBytes;
  writer.flush();
  expect(sentBytes).toBeLessThan(queuedBytes);

  await expect.poll(() => receivedBytes).toBe(queuedBytes);
  expect(sentBytes).toBe(queuedBytes);
});
