import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { connect, createServer, Socket, type AddressInfo } from "node:net";
import { connect as connectTls } from "node:tls";
import { expect, onTestFinished, test, vi } from "vitest";
import { HandshakeQueue } from "#/server/api/grpc/listener/handshake-queue.ts";
import { SharedListener } from "#/server/api/grpc/listener/shared-listener.ts";
import { ServerTls } from "#/server/security/tls/tls-files.ts";
import { setupShare } from "#/server/lib/scheduling/connection-schedulers.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { strictGuard } from "#/test/support/harness/strict-guard.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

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

/** Opens a TLS port. `startIterations` records the event-loop iteration in which each handshake starts. */
async function countingListener() {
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
  return { listener, startIterations };
}

test("starts simultaneous handshakes in separate event-loop iterations, and none for a client that has given up", async () => {
  const { listener, startIterations } = await countingListener();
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
  expect([startIterations.length, new Set(startIterations).size]).toEqual([20, 20]);
});

test("spends no handshake on a client that gave up in the listen backlog", async () => {
  const { listener, startIterations } = await countingListener();
  const hello = await recordedHello();
  const script = `net.connect(${String(listener.port())}, "127.0.0.1").end("${hello.toString("hex")}", "hex", process.exit)`;
  // This process accepts nothing until the client has exited.
  execFileSync(process.execPath, ["-e", script]);
  const client = connect(listener.port(), "127.0.0.1");
  client.write(hello);
  await once(client, "data");
  client.destroy();
  expect(startIterations).toHaveLength(1);
});

test("a handshake that has started does not wait behind those that have not", async () => {
  const queue = new HandshakeQueue();
  let started = 0;
  const crowd = Array.from({ length: 50 }, () => queue.firstStep(new Socket(), true).then(() => started++));
  await crowd[0];
  await queue.laterStep(new Socket());
  expect(started).toBeLessThan(4);
  await Promise.all(crowd);
  await new Promise(setImmediate);
});

test("reports each accepted connection, and the time of each handshake step, to the schedulers", async () => {
  const record = vi.spyOn(setupShare, "record");
  onTestFinished(() => record.mockRestore());
  const { listener } = await countingListener();
  const client = connectTls({ port: listener.port(), host: "127.0.0.1", rejectUnauthorized: false });
  await once(client, "session");
  client.destroy();
  expect(record.mock.calls.slice(0, 3).map(([durationMs]) => durationMs > 0)).toEqual([false, true, true]);
});
