import { createServer, type AddressInfo, type Socket } from "node:net";
import { credentials } from "@grpc/grpc-js";
import { expect, onTestFinished, test } from "vitest";
import { redialingClient } from "#/server/client/redialing-channel.ts";

const same = (bytes: Buffer): Buffer => bytes;

test("a call that waits for a silent endpoint fails as unavailable, and the next call opens a new connection", async () => {
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket.on("error", () => undefined)));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const target = `127.0.0.1:${String((server.address() as AddressInfo).port)}`;
  const client = redialingClient(target, credentials.createInsecure(), { "grpc.enable_http_proxy": 0 }, 200);
  onTestFinished(() => {
    client.close();
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  const call = (): Promise<unknown> =>
    new Promise((resolve) => client.makeUnaryRequest("/a/b", same, same, Buffer.alloc(0), resolve));
  expect(await call()).toMatchObject({ code: 14 });
  const countAfterCall = (): Promise<number> => call().then(() => sockets.length);
  await expect.poll(countAfterCall).toBeGreaterThan(1);
});
