import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectTls } from "node:tls";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { ConnectionLimiter } from "#/server/api/grpc/listener/connection-limiter.ts";
import { sentBytes } from "#/server/api/grpc/listener/sent-bytes.ts";
import { SharedListener } from "#/server/api/grpc/listener/shared-listener.ts";
import { SocketAccounts } from "#/server/api/grpc/listener/socket-accounts.ts";
import { ServerTls } from "#/server/security/tls/tls-files.ts";
import { InputThrottle, MAX_WAITING_INPUT_BYTES } from "#/server/process/io-threads/input-throttle.ts";
import { IoThread, leastLoaded } from "#/server/process/io-threads/io-thread.ts";
import { INPUT_CREDIT_STEP, INPUT_WINDOW, MAX_PIECE_BYTES } from "#/server/process/io-threads/protocol.ts";
import { checkThreads } from "#/server/process/io-threads/thread-ping.ts";
import { HEAP_FACTOR, SOCKET_BYTES, TLS_BYTES } from "#/server/lib/memory/client-limits.ts";
import { isSecure, tlsPeerOf } from "#/server/lib/rpc/tls-peer.ts";
import { strictGuard } from "#/test/support/harness/strict-guard.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";

const MIB = 1024 * 1024;
const SOON = { timeout: 10_000, interval: 10 };
const folder = mkdtempSync(join(tmpdir(), "io-thread-"));
afterAll(() => rmSync(folder, { recursive: true }));
const ca = await TestCA.make(folder, "ca");
const [alice, revoked] = [await ca.issue("alice", []), await ca.issue("revoked", [])];
const crlFile = join(folder, "crl");
await ca.revoke(crlFile, [revoked]);
const digest = (bytes) => createHash("sha256").update(bytes).digest("hex");

// Every test also runs without threads, because the behavior must be the same.
describe.each([0, 2])("with %i I/O threads", (count) => {
  const accounts = new SocketAccounts();
  const rejections: string[] = [];
  const served: Socket[] = [];
  const onRejected = (error) => rejections.push(error.message);
  const serve = (socket) => served.push(socket);
  let [files, listener, threads] = [];

  beforeAll(async () => {
    files = await ca.issue(`server-${count}`, ["127.0.0.1"], "first");
    const tls = new ServerTls({ ...files, trustedCaFile: ca.caFile, crlFile }, silentLogger);
    const guard = { recordBug: (fields) => expect.unreachable(JSON.stringify(fields)) };
    const options = { tls, accounts, guard, onRejected, onFatal: expect.unreachable };
    threads = Array.from({ length: count }, (_, index) => new IoThread({ ...options, name: `io-${index}` }));
    const limiter = new ConnectionLimiter(8, () => undefined);
    listener = new SharedListener(
      { guard: strictGuard, accounts, limiter, http1: serve, http2: serve, onRejected },
      tls,
      {
        acceptsPlaintext: true,
        delegate: count > 0 ? (socket) => leastLoaded(threads).delegate(socket, "both") : undefined,
      },
    );
    await listener.listen({ host: "127.0.0.1", port: 0 });
    return () => listener.stopAccepting();
  });

  function dial(certificate?) {
    const target = { host: "127.0.0.1", port: listener.port(), allowHalfOpen: true };
    const pem = certificate && { cert: readFileSync(certificate.certFile), key: readFileSync(certificate.keyFile) };
    const client = pem ? connectTls({ ...target, ...pem, ca: readFileSync(ca.caFile) }) : connect(target);
    onTestFinished(async () => {
      client.destroy();
      listener.destroyConnections();
      await expect.poll(() => threads.every(({ connections }) => connections === 0), SOON).toBe(true);
    });
    return client.on("error", () => undefined);
  }

  async function open(certificate?) {
    const client = dial(certificate);
    client.write("G");
    await expect.poll(() => served.length, SOON).toBe(1);
    return { client, server: served.pop() };
  }

  const presented = async () => (await open(alice)).client.getPeerCertificate().subject.CN;

  describe.each([
    ["TLS", alice],
    ["plaintext", undefined],
  ])("%s", (_, certificate) => {
    test("the handler learns the client's address and identity", async () => {
      const { client, server } = await open(certificate);
      expect([server.remoteAddress, server.remotePort]).toEqual(["127.0.0.1", client.localPort]);
      expect(isSecure(server)).toBe(certificate !== undefined);
      expect(tlsPeerOf(server)).toEqual(certificate && { commonName: "alice" });
    });

    test("an echo of more than the rings hold is complete, also after the client's half-close", async () => {
      const { client, server } = await open(certificate);
      server.allowHalfOpen = true;
      server.pipe(server);
      const sent = randomBytes(12 * MIB);
      client.end(sent);
      expect(digest(await buffer(client))).toBe(digest(Buffer.concat([Buffer.from("G"), sent])));
      await expect.poll(() => server.destroyed, SOON).toBe(true);
    });

    test("a client that reads nothing holds back only its own writes", async () => {
      const stalled = await open(certificate);
      let isWritten = false;
      stalled.server.write(Buffer.alloc(48 * MIB), () => (isWritten = true));
      // The second of these shares the stalled client's thread.
      for (const { client, server } of [await open(certificate), await open(certificate)]) {
        server.end(Buffer.alloc(4 * MIB));
        expect((await buffer(client)).length).toBe(4 * MIB);
      }
      expect([isWritten, stalled.server.writableNeedDrain]).toEqual([false, true]);
      await expect.poll(() => sentBytes(stalled.server), SOON).toBeGreaterThan(4096);
      stalled.client.resume();
      await expect.poll(() => isWritten, SOON).toBe(true);
    });

    if (count > 0)
      test("a thread holds one piece of a large write, which counts until the client reads", async () => {
        const { client, server } = await open(certificate);
        const { memory } = accounts;
        const sent = randomBytes(24 * MIB);
        server.write(sent);
        await expect.poll(() => memory.responses.usedBytes, SOON).toBeGreaterThan(0);
        await sleep(300);
        expect(memory.responses.usedBytes).toBeLessThan(3 * MAX_PIECE_BYTES);
        const chunks = [];
        client.on("data", (chunk) => chunks.push(chunk));
        await expect.poll(() => chunks.reduce((sum, { length }) => sum + length, 0), SOON).toBe(sent.length);
        expect(digest(Buffer.concat(chunks))).toBe(digest(sent));
        await expect.poll(() => memory.responses.usedBytes, SOON).toBe(0);
      });

    // Without threads, the handler gets the kind of socket that a thread has.
    if (count === 0)
      test("at the limit of waiting input, every socket stops reading until none waits", async () => {
        const [first, { client, server }] = [await open(certificate), await open(certificate)];
        const throttle = new InputThrottle();
        let received = "";
        server.on("data", (bytes) => (received += bytes));
        for (const socket of [first.server, server]) throttle.add(socket);
        throttle.onWaiting(first.server, MAX_WAITING_INPUT_BYTES - 1);
        client.write("1");
        await expect.poll(() => received, SOON).toBe("G1");
        throttle.onWaiting(first.server, 1);
        throttle.onCopied(1);
        client.write("2");
        await sleep(100);
        expect(received).toBe("G1");
        throttle.onCopied(MAX_WAITING_INPUT_BYTES - 1);
        await expect.poll(() => received, SOON).toBe("G12");
      });

    test("a handler that reads nothing stops the client's input", async () => {
      const { client, server } = await open(certificate);
      client.write(Buffer.alloc(48 * MIB));
      await expect.poll(() => server.readableLength, SOON).toBeGreaterThanOrEqual(server.readableHighWaterMark);
      await sleep(100);
      expect(server.readableLength).toBeLessThan(count > 0 ? 2 * INPUT_CREDIT_STEP : 2 * INPUT_WINDOW);
      const excessBytes = server.readableLength - server.readableHighWaterMark;
      if (count > 0) expect(accounts.memory.inputBytes).toBeGreaterThan(excessBytes);
      let received = 0;
      server.on("data", ({ length }) => (received += length));
      await expect.poll(() => received, SOON).toBe(48 * MIB + 1);
      await expect.poll(() => accounts.memory.inputBytes, SOON).toBe(0);
    });

    test("each side notices when the other closes", async () => {
      const [first, second] = [await open(certificate), await open(certificate)];
      first.server.write("last words");
      first.server.destroy();
      expect(String(await buffer(first.client))).toBe("last words");
      second.server.resume();
      second.client.destroy();
      await expect.poll(() => second.server.destroyed, SOON).toBe(true);
    });
  });

  test("a revoked certificate is rejected with the reason", async () => {
    dial(revoked).write("G");
    await expect.poll(() => rejections.at(-1), SOON).toMatch(/^transport: certificate serial \w+ revoked$/);
    expect(served).toEqual([]);
  });

  test("an unfinished handshake counts toward the clients' memory until it is closed", async () => {
    const client = dial();
    client.write(Buffer.of(0x16, 3, 1, 1, 0));
    await expect.poll(() => accounts.memory.inputBytes, SOON).toBeGreaterThan(TLS_BYTES);
    listener.destroyConnections();
    await once(client.resume(), "end");
    await expect.poll(() => accounts.memory.inputBytes, SOON).toBe(0);
  });

  test("the limit on connections counts those of all threads", async () => {
    const opened = [];
    while (opened.length < 8) opened.push(await open());
    await once(dial().resume(), "end");
    expect(threads.map(({ connections }) => connections)).toEqual(threads.map(() => 4));
    await once(opened[0].server.destroy(), "close");
    await open();
  });

  test("every thread presents the last usable certificate, even if only another one has served it", async () => {
    const renewed = await ca.issue("renewed", ["127.0.0.1"], "second");
    copyFileSync(renewed.certFile, files.certFile);
    copyFileSync(renewed.keyFile, files.keyFile);
    expect(await presented()).toBe("second");
    writeFileSync(files.certFile, "");
    expect(await presented()).toBe("second");
  });

  test("a connection that starts its handshake late gets the files of that time, even if they begin with a BOM", async () => {
    const renewed = await ca.issue("late", ["127.0.0.1"], "third");
    const socket = dial();
    await expect.poll(() => accounts.memory.standingBytes, SOON).toBe(HEAP_FACTOR * SOCKET_BYTES);
    for (const file of ["certFile", "keyFile"])
      writeFileSync(files[file], `\uFEFF${readFileSync(renewed[file], "utf8")}`);
    await sleep(count > 0 ? 1100 : 0);
    const client = connectTls({ socket, rejectUnauthorized: false }).on("error", () => undefined);
    await once(client, "secureConnect");
    expect(client.getPeerCertificate().subject.CN).toBe("third");
  });
});

test("an error that belongs to no connection is fatal", async () => {
  const { promise, resolve } = Promise.withResolvers();
  const thread = new IoThread({ name: "io-0", accounts: new SocketAccounts(), onFatal: resolve });
  thread.channel.sendMessage({ type: "accept" });
  expect(await promise).toMatchObject({ message: "the I/O thread io-0 failed", cause: { name: "TypeError" } });
});

test("the health check names a thread that does not respond", async () => {
  const thread = new IoThread({ name: "io-7", accounts: new SocketAccounts(), onFatal: expect.unreachable });
  thread.ping.isResponsive = async () => false;
  expect((await checkThreads([thread])).reason).toContain("io-7");
});
