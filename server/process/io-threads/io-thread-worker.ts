// An I/O thread. It sets up the connections that the main thread has accepted, and then relays their plaintext.

import type { Socket } from "node:net";
import { parentPort, workerData } from "node:worker_threads";
import { must } from "../../lib/base/assert.ts";
import { borrowBuffer } from "../../lib/base/buffer-pool.ts";
import { ConnectionSetup, type Protocol, type ProtocolHandlers } from "../../api/grpc/listener/connection-setup.ts";
import { underlyingSocket } from "../../api/grpc/listener/underlying-socket.ts";
import { ProcessGuard } from "../../lib/system/process-guard.ts";
import { ServerTls } from "../../security/tls/tls-files.ts";
import { HeldTlsMaterial } from "../../security/tls/tls-material.ts";
import { tlsPeerOf } from "../../lib/rpc/tls-peer.ts";
import { Channel } from "./channel.ts";
import { Signal, type ThreadData, type ToMain, type ToThread } from "./protocol.ts";
import { Relay } from "./relay.ts";

const data = workerData as ThreadData;
/** Each connection's accepted socket until it is set up, and its relay afterwards. */
const connections = new Map<number, Socket | Relay>();
const ids = new WeakMap<Socket, number>();

const channel = new Channel<ToMain, ToThread>(
  data.channel,
  {
    allocate: borrowBuffer,
    onData: (id, bytes) => {
      const connection = connections.get(id);
      if (connection instanceof Relay) connection.write(bytes);
    },
    onSignal: (id, signal, value) => {
      const connection = connections.get(id);
      if (connection instanceof Relay) connection.onSignal(signal, value);
      else connection?.destroy();
    },
    onMessage,
  },
  // The input of all sockets in one iteration shares a wake-up.
  setImmediate,
);

const guard = new ProcessGuard({ error: (_, fields = {}) => channel.sendMessage({ type: "bug", fields }) });
const handlers: ProtocolHandlers = {
  guard,
  accounts: {
    forSocket: (socket) => ({ charge: (bytes) => channel.sendSignal(idOf(socket), Signal.CHARGE, bytes) }),
    // The main thread releases the account when it passes the connection to a handler.
    release: () => undefined,
  },
  http1: (socket) => startRelay(socket, "http1"),
  http2: (socket) => startRelay(socket, "http2"),
  onRejected: ({ message }, remote) => channel.sendMessage({ type: "rejected", reason: message, remote }),
};
const material = data.tls && new HeldTlsMaterial(data.tls.material);
const tls = data.tls && material && new ServerTls(data.tls.files, material, data.tls.ticketKeys);
const setups = {
  tls: new ConnectionSetup(handlers, tls, false),
  both: new ConnectionSetup(handlers, tls, true),
  plain: new ConnectionSetup(handlers, undefined, false),
};

// An error that belongs to no connection ends this thread, and the main thread then exits the process.
const onUncaught = (error: unknown): void => {
  if (!guard.failCurrentWork(error)) throw error;
};
process.on("uncaughtException", onUncaught).on("unhandledRejection", onUncaught);
// This responds to `ThreadPing`. It also keeps the thread alive, which waiting for the ring does not.
parentPort?.on("message", (ping: unknown) => parentPort?.postMessage(ping, []));

function onMessage(message: ToThread): void {
  if (message.type === "material") return material?.replace(message.material);
  const { connection: id, socket, security } = message;
  connections.set(id, socket);
  ids.set(socket, id);
  socket.once("close", () => {
    connections.delete(id);
    channel.sendSignal(id, Signal.CLOSE);
  });
  setups[security].begin(socket);
}

function startRelay(socket: Socket, protocol: Protocol): void {
  const id = idOf(socket);
  channel.sendMessage({ type: "ready", connection: id, protocol, peer: tlsPeerOf(socket) });
  connections.set(id, new Relay(id, socket, channel));
}

function idOf(socket: Socket): number {
  return must(ids.get(underlyingSocket(socket)), "the main thread has sent this socket");
}
