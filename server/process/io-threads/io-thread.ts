import type { Socket } from "node:net";
import type { Worker } from "node:worker_threads";
import type { Protocol } from "../../api/grpc/listener/connection-setup.ts";
import type { Delegation } from "../../api/grpc/listener/shared-listener.ts";
import type { SocketAccounts } from "../../api/grpc/listener/socket-accounts.ts";
import { nodeClock } from "../../lib/system/node-clock.ts";
import type { ProcessGuard } from "../../lib/system/process-guard.ts";
import type { ServerTls } from "../../security/tls/tls-files.ts";
import type { TlsMaterial } from "../../security/tls/tls-material.ts";
import { startWorker } from "../../lib/threads/start-worker.ts";
import { after } from "../../lib/timers/after.ts";
import { Channel, createChannel } from "./channel.ts";
import type { Security, ThreadData, ToMain, ToThread } from "./protocol.ts";
import { ThreadPing } from "./thread-ping.ts";
import { ThreadSocket, type SocketOwner } from "./thread-socket.ts";

/** How often the certificate files are checked while a connection has not finished its handshake. */
const MATERIAL_POLL_MS = 1000;

export interface IoThreadOptions {
  readonly name: string;
  readonly tls: ServerTls | undefined;
  readonly accounts: SocketAccounts;
  readonly guard: Pick<ProcessGuard, "recordBug">;
  readonly onRejected: (error: Error, remote: string) => void;
  /** Called if the thread ends. It must exit the process, because the thread's connections would stay open and silent. */
  readonly onFatal: (error: unknown) => void;
}

/** The main thread's handle on one I/O thread. */
export class IoThread implements SocketOwner {
  readonly name: string;
  readonly channel: Channel<ToThread, ToMain>;
  readonly accounts: SocketAccounts;
  readonly ping: ThreadPing;
  readonly #options: IoThreadOptions;
  readonly #worker: Worker;
  readonly #sockets = new Map<number, ThreadSocket>();
  readonly #onReady = new Map<number, (protocol: Protocol) => void>();
  /** The certificates that the thread has. */
  #material: TlsMaterial | undefined;
  #isPollScheduled = false;
  #lastId = 0;

  constructor(options: IoThreadOptions) {
    const { name, tls, accounts, onFatal } = options;
    this.name = name;
    this.accounts = accounts;
    this.#options = options;
    const { main, thread } = createChannel();
    this.channel = new Channel(
      main,
      {
        // A request may keep a view of its input for hours, which must not keep the input of other connections alive.
        allocate: (length) => Buffer.allocUnsafeSlow(length),
        onData: (id, bytes) => this.#sockets.get(id)?.onData(bytes),
        onSignal: (id, signal, value) => this.#sockets.get(id)?.onSignal(signal, value),
        onMessage: (message) => this.#onMessage(message),
      },
      // The output scheduler writes for all connections in one callback, at the end of an iteration.
      (run) => process.nextTick(run),
    );
    const workerData: ThreadData = {
      channel: thread,
      tls: tls && { files: tls.files, material: tls.freshMaterial(), ticketKeys: tls.ticketKeys },
    };
    this.#material = workerData.tls?.material;
    this.#worker = startWorker("io-thread-worker", { name, workerData, transferList: [thread.port] });
    let cause: unknown;
    this.#worker.on("error", (error) => (cause = error));
    this.#worker.on("exit", () => onFatal(new Error(`the I/O thread ${name} failed`, { cause })));
    this.ping = new ThreadPing(this.#worker, nodeClock);
    this.#worker.unref();
  }

  get connections(): number {
    return this.#sockets.size;
  }

  /** The time that the thread has not spent waiting for work. */
  get busySeconds(): number {
    return this.#worker.performance.eventLoopUtilization().active / 1000;
  }

  /** Prepares to pass a new connection to this thread. */
  delegate(accepted: Socket, security: Security): Delegation {
    const id = this.#nextId();
    const socket = new ThreadSocket(id, accepted, this);
    const start = (onReady: (protocol: Protocol) => void): void => {
      // The memory limit may have evicted the connection.
      if (socket.destroyed) return void accepted.destroy();
      this.#sockets.set(id, socket);
      this.#onReady.set(id, onReady);
      socket.once("close", () => {
        this.#sockets.delete(id);
        this.#onReady.delete(id);
      });
      if (security !== "plain") this.#shareMaterial();
      this.channel.sendMessage({ type: "accept", connection: id, socket: accepted, security }, [accepted]);
    };
    return { socket, start };
  }

  /** Only the main thread reads the files, so that all threads keep the same certificates while the files are unusable. */
  #shareMaterial(): void {
    const material = this.#options.tls?.freshMaterial();
    if (material && material !== this.#material) this.channel.sendMessage({ type: "material", material });
    this.#material = material;
    // A client may connect minutes before it starts its handshake.
    if (!this.#isPollScheduled) after(MATERIAL_POLL_MS, this.#pollMaterial, { keepsAlive: false });
    this.#isPollScheduled = true;
  }

  readonly #pollMaterial = (): void => {
    this.#isPollScheduled = false;
    if (this.#onReady.size > 0) this.#shareMaterial();
  };

  /** A record holds 32 bits, so the IDs wrap around. */
  #nextId(): number {
    do this.#lastId = (this.#lastId + 1) | 0;
    while (this.#sockets.has(this.#lastId));
    return this.#lastId;
  }

  #onMessage(message: ToMain): void {
    if (message.type === "bug") return this.#options.guard.recordBug(message.fields);
    if (message.type === "rejected") return this.#options.onRejected(new Error(message.reason), message.remote);
    const socket = this.#sockets.get(message.connection);
    if (!socket) return;
    socket.tlsPeer = message.peer;
    this.#onReady.get(message.connection)?.(message.protocol);
    this.#onReady.delete(message.connection);
  }
}

/** Returns the thread with the fewest connections. */
export function leastLoaded(threads: readonly IoThread[]): IoThread {
  return threads.reduce((a, b) => (b.connections < a.connections ? b : a));
}
