import type { Socket } from "node:net";
import { hasInputEnded } from "../../api/grpc/listener/input-ended.ts";

/** The input of all connections that may wait in one thread for space in its ring. */
export const MAX_WAITING_INPUT_BYTES = 4 * 1024 * 1024;

/** Node's internal handle of a socket. `reading` is Node's own intention, and stays unchanged here. */
interface ReadingHandle {
  readonly reading: boolean;
  readStart(): number;
  readStop(): number;
}

/**
 * Bounds the input that an I/O thread holds while the main thread is behind, because no account sees that input yet.
 *
 * Pausing each socket when its chunk has to wait is not enough: thousands of sockets would each read once, and a paused
 * stream reads on until its buffer is full. At the limit, all sockets therefore stop reading until nothing waits.
 */
export class InputThrottle {
  /** The sockets that have had to wait come last, so that the others read first after a stop. */
  readonly #sockets = new Set<Socket>();
  #waitingBytes = 0;
  #isStopped = false;

  add(socket: Socket): void {
    this.#sockets.add(socket);
    socket.once("close", () => this.#sockets.delete(socket));
    if (this.#isStopped) readingHandle(socket)?.readStop();
  }

  /** Records a chunk that did not fit into the ring. */
  onWaiting(socket: Socket, bytes: number): void {
    if (this.#sockets.delete(socket)) this.#sockets.add(socket);
    this.#waitingBytes += bytes;
    // Node may have started this socket again.
    if (this.#isStopped) return void readingHandle(socket)?.readStop();
    if (this.#waitingBytes < MAX_WAITING_INPUT_BYTES) return;
    this.#isStopped = true;
    for (const each of this.#sockets) readingHandle(each)?.readStop();
  }

  /** Records that such a chunk is in the ring. */
  onCopied(bytes: number): void {
    this.#waitingBytes -= bytes;
    if (!this.#isStopped || this.#waitingBytes > 0) return;
    this.#isStopped = false;
    for (const socket of this.#sockets) readingHandle(socket)?.readStart();
  }
}

/** Returns the socket's handle if Node wants to read from it. */
function readingHandle(socket: Socket): ReadingHandle | undefined {
  const { _handle: handle } = socket as Socket & { readonly _handle?: ReadingHandle | null };
  return handle?.reading === true && !socket.destroyed && !hasInputEnded(socket) ? handle : undefined;
}
