import { connect, type Socket } from "node:net";
import type { Remote } from "./remote-picker.ts";
import type { Answer, Probe } from "./silence-monitor.ts";

/** The unit of the kernel's keepalive timers. */
const KEEPALIVE_MS = 1000;
/** The kernel needs one unit to send a keepalive, and one to miss its response. */
export const MIN_SILENCE_TIMEOUT_MS = 2 * KEEPALIVE_MS;
/** Linux's limit for TCP_KEEPCNT. */
const MAX_KEEPALIVE_COUNT = 127;
/** The connections that stay open. There are several, because one lost packet can end one. */
const MAX_OPEN = 3;
/** The attempts that may wait for an answer. A further one cancels the oldest. */
const MAX_PENDING = 8;

/**
 * Probes a member's port with TCP connections that carry no data, and so work with and without TLS.
 *
 * A full accept queue drops attempts as silently as a dead machine does. The newest connections therefore stay open with
 * a keepalive that ends them within the timeout, unless the member's kernel answers.
 *
 * etcd warns of a TLS connection that is reset, or that sends nothing for 10 s. It logs an orderly close only at the debug
 * level (etcd's embed/config_logging.go). So each connection is closed in that way as soon as newer ones replace it.
 */
export class MemberProbe implements Probe {
  readonly #remote: Remote;
  readonly #keepaliveCount: number;
  readonly #onAnswer: (answer: Answer) => void;
  readonly #pending = new Set<Socket>();
  readonly #open = new Set<Socket>();

  constructor(remote: Remote, timeoutMs: number, onAnswer: (answer: Answer) => void) {
    this.#remote = remote;
    this.#keepaliveCount = Math.min(Math.floor(timeoutMs / KEEPALIVE_MS) - 1, MAX_KEEPALIVE_COUNT);
    this.#onAnswer = onAnswer;
  }

  get hasLiveConnection(): boolean {
    return this.#open.size > 0;
  }

  send(): void {
    const socket = connect({ host: this.#remote.host, port: this.#remote.port });
    addBounded(this.#pending, socket, MAX_PENDING);
    socket.once("connect", () => {
      this.#pending.delete(socket);
      addBounded(this.#open, socket, MAX_OPEN);
      // A gRPC server speaks first, and unread input would turn the close into a reset.
      socket.setKeepAlive(true, KEEPALIVE_MS, KEEPALIVE_MS, this.#keepaliveCount).resume();
      this.#onAnswer("accepted");
    });
    socket.on("error", ({ code }: NodeJS.ErrnoException) => {
      // Other errors, such as EHOSTUNREACH, come from this machine or from a router.
      if (code === "ECONNREFUSED") this.#onAnswer("refused");
    });
    socket.once("close", () => {
      this.#pending.delete(socket);
      this.#open.delete(socket);
    });
  }

  close(): void {
    for (const socket of [...this.#pending, ...this.#open]) socket.destroy();
  }
}

/** Adds a socket, and closes the oldest one if there are too many. */
function addBounded(sockets: Set<Socket>, socket: Socket, max: number): void {
  sockets.add(socket);
  const [oldest] = sockets;
  if (!oldest || sockets.size <= max) return;
  sockets.delete(oldest);
  oldest.destroy();
}
