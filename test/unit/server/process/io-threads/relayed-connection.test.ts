import { setImmediate as nextIteration } from "node:timers/promises";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { borrowBuffer } from "#/server/lib/base/buffer-pool.ts";
import { SocketAccounts } from "#/server/api/grpc/listener/socket-accounts.ts";
import { INPUT_WINDOW, OUTPUT_WINDOW_BYTES } from "#/server/process/io-threads/protocol.ts";
import { Relay } from "#/server/process/io-threads/relay.ts";
import { ThreadSocket } from "#/server/process/io-threads/thread-socket.ts";
import { KernelSocket } from "./kernel-socket.ts";

const MAX_CHUNK_BYTES = 100_000;
/** Every stream is a prefix of these bytes, whose period is a prime. */
const CONTENT = Buffer.alloc(
  60 * MAX_CHUNK_BYTES,
  Uint8Array.from({ length: 251 }, (_, n) => n),
);

/** One direction of a channel, whose records move only on request. While it is full, they wait on the sender's side. */
class Link {
  isFull = false;
  copiedBytes = 0;
  #waiting = [];
  #ring = [];

  sendData(_id, parts, onCopied) {
    return this.#send({ parts, onCopied });
  }

  sendSignal(_id, signal, value = 0) {
    this.#send({ signal, value });
  }

  deliver(onData, onSignal) {
    for (const { bytes, signal, value } of this.#ring.splice(0)) {
      if (bytes) onData(bytes);
      else onSignal(signal, value);
    }
    while (this.#waiting.length > 0) {
      const record = this.#waiting.shift();
      this.#copy(record);
      record.onCopied?.();
    }
  }

  #send(record) {
    const fits = !this.isFull && this.#waiting.length === 0;
    if (fits) this.#copy(record);
    else this.#waiting.push(record);
    return fits;
  }

  #copy({ parts, signal, value }) {
    const content = parts && Buffer.concat(parts);
    const bytes = content && borrowBuffer(content.length).fill(content);
    this.copiedBytes += bytes?.length ?? 0;
    this.#ring.push({ bytes, signal, value });
  }
}

/** A client, a relay, and the socket of a handler that writes one chunk at a time. */
function connect() {
  const [client, accounts, toMain, toThread] = [new KernelSocket(), new SocketAccounts(), new Link(), new Link()];
  const relay = new Relay(1, client, toMain);
  const server = new ThreadSocket(1, { remoteAddress: "127.0.0.1" }, { accounts, channel: toThread });
  server.allowHalfOpen = true;
  const [received, totals] = [[], { uploaded: 0, read: 0, written: 0 }];
  const next = (name, bytes) => CONTENT.subarray(totals[name], (totals[name] += bytes));
  const actions = {
    upload: (bytes) => client.push(next("uploaded", bytes)),
    download: (bytes) => client.accept(bytes),
    write: (bytes) => server.writableLength === 0 && server.write(next("written", bytes)),
    read: (bytes) => {
      const chunk = server.read(Math.min(bytes, server.readableLength, 16 * 1024));
      if (chunk) received.push(chunk);
      totals.read += chunk?.length ?? 0;
    },
    runMain: () => toMain.deliver(server.onData.bind(server), server.onSignal.bind(server)),
    runThread: () => toThread.deliver(relay.write.bind(relay), relay.onSignal.bind(relay)),
    fillRings: (bytes) => ([toMain.isFull, toThread.isFull] = [bytes % 2 === 0, bytes % 3 === 0]),
  };
  return { client, server, memory: accounts.memory, toMain, toThread, received, totals, actions };
}

const step = fc.tuple(
  fc.constantFrom("upload", "upload", "download", "write", "write", "read", "runMain", "runThread", "fillRings"),
  fc.oneof(fc.integer({ min: 1, max: 2000 }), fc.noBias(fc.integer({ min: 1, max: MAX_CHUNK_BYTES }))),
);

test("in any order of events, both streams arrive whole, the windows hold, and no memory stays counted", async () => {
  const property = fc.property(fc.array(step, { maxLength: 60, size: "max" }), async (steps) => {
    const { client, server, memory, toMain, toThread, received, totals, actions } = connect();
    for (const [name, bytes] of steps) {
      actions[name](bytes);
      await nextIteration();
      const [unread, accepted] = [toMain.copiedBytes - totals.read, client.accepted.reduce((n, c) => n + c.length, 0)];
      expect(unread).toBeLessThanOrEqual(INPUT_WINDOW + server.readableHighWaterMark + MAX_CHUNK_BYTES);
      expect(toThread.copiedBytes - accepted).toBeLessThanOrEqual(OUTPUT_WINDOW_BYTES + MAX_CHUNK_BYTES);
    }
    client.push(null);
    client.accept(Infinity);
    let countedBytes;
    server.prependListener("close", () => (countedBytes = [memory.inputBytes, memory.responses.usedBytes]));
    server.on("data", (chunk) => received.push(chunk)).end();
    for (let round = 0; round < 200 && !server.closed; round++) {
      actions.runThread();
      actions.runMain();
      await nextIteration();
    }
    expect([server.closed, client.closed, countedBytes]).toEqual([true, true, [0, 0]]);
    expect(Buffer.concat(received).equals(CONTENT.subarray(0, totals.uploaded))).toBe(true);
    expect(Buffer.concat(client.accepted).equals(CONTENT.subarray(0, totals.written))).toBe(true);
  });
  await fc.assert(property);
});
