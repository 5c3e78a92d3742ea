import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { expect, onTestFinished, test } from "vitest";
import { SharedListener } from "../../../server/grpc/shared-listener.ts";
import { ServerTls } from "../../../server/host/tls/tls-files.ts";
import { TestCA } from "../../support/tls/certificates.ts";
import { silentLogger } from "../../support/network/peer-member.ts";
import { strictGuard } from "../../support/harness/strict-guard.ts";
import { tempFolder } from "../../support/harness/temp-folder.ts";

/** Records a ClientHello. Other clients can replay it without doing any cryptographic work. */
async function recordedHello(): Promise<Buffer> {
  const listener = createServer().listen(0, "127.0.0.1");
  await once(listener, "listening");
  const client = connectTls({ port: (listener.address() as AddressInfo).port, host: "127.0.0.1" });
  client.on("error", () => undefined);
  const [socket] = (await once(listener, "connection")) as [Socket];
  const [hello] = (await once(socket, "data")) as [Buffer];
  client.destroy();
  listener.close();
  return hello;
}

test("starts simultaneous handshakes in separate event-loop iterations, even if some clients disconnect while queued", async () => {
  const files = await (await TestCA.make(tempFolder(), "good")).issue("server", ["127.0.0.1"]);
  const tls = new ServerTls(files, silentLogger);
  let iteration = 0;
  const startIterations: number[] = [];
  const noOpHandlers = {
    guard: strictGuard,
    http1: () => undefined,
    http2: () => undefined,
    onRejected: () => undefined,
  };
  const listener = new SharedListener(noOpHandlers, {
    verifyPeer: (socket) => tls.verifyPeer(socket),
    accept: (plain, protocols, next) => {
      startIterations.push(iteration);
      return tls.accept(plain, protocols, next);
    },
  });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  let isFinished = false;
  const countIteration = (): void => {
    iteration++;
    if (!isFinished) setImmediate(countIteration);
  };
  countIteration();
  onTestFinished(() => {
    isFinished = true;
    listener.stopAccepting();
    listener.destroyConnections();
  });
  const hello = await recordedHello();
  const clients = Array.from({ length: 40 }, (_, index) => {
    const client = connect(listener.port(), "127.0.0.1");
    client.on("error", () => undefined);
    // Every second client closes its side without waiting for a response.
    if (index % 2 === 0) client.on("data", () => client.destroy()).write(hello);
    else client.resume().end(hello);
    return client;
  });
  await Promise.all(clients.map((client) => once(client, "close")));
  expect(startIterations.length).toBeGreaterThanOrEqual(20);
  expect(new Set(startIterations).size).toBe(startIterations.length);
});
