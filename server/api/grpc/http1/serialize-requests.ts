import type { IncomingMessage, RequestListener, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { Fifo } from "../../../lib/base/fifo.ts";
import { after, type RunningTimer } from "../../../lib/timers/after.ts";
import { sentBytes } from "../listener/sent-bytes.ts";

/** When this many requests are queued on a connection, the server stops reading from it. */
const MAX_QUEUED_REQUESTS = 64;
/**
 * A paused connection is closed if the server has sent nothing on it for this long. The server cannot detect a
 * disconnect while the connection is paused, and requests that are queued behind a watch would wait forever.
 */
const STALL_TIMEOUT_MS = 5 * 60 * 1000;

/**
 * Handles the request at the front of a connection's queue. `hasNext` reports whether another request is currently
 * queued behind it.
 */
export type SerialRequestHandler = (request: IncomingMessage, response: ServerResponse, hasNext: () => boolean) => void;

/**
 * Handles pipelined HTTP/1.1 requests one at a time, as Go's server does. It yields to the event loop between requests,
 * because one packet may hold a thousand of them.
 */
export function serializeRequests(handler: SerialRequestHandler): RequestListener {
  const queues = new WeakMap<Socket, PipelineQueue>();
  return (request, response) => {
    const { socket } = request;
    let queue = queues.get(socket);
    if (!queue) queues.set(socket, (queue = new PipelineQueue(socket)));
    // The request may fail while it is queued, before a handler has added its own listener.
    request.on("error", ignore);
    queue.enqueue((next) => {
      response.once("close", next);
      handler(request, response, queue.hasNext);
    });
  };
}

/** The queue of pipelined requests on one connection. */
class PipelineQueue {
  readonly #socket: Socket;
  readonly #queue = new Fifo<(next: () => void) => void>();
  #isBusy = false;
  #isPaused = false;
  #stallTimer: RunningTimer | undefined;

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.once("close", () => this.#stallTimer?.cancel());
  }

  readonly hasNext = (): boolean => this.#queue.length > 0;

  enqueue(begin: (next: () => void) => void): void {
    if (!this.#isBusy) {
      this.#isBusy = true;
      begin(this.#onResponseClosed);
      return;
    }
    this.#queue.push(begin);
    if (this.#queue.length === 1) this.#restartStallTimer();
    if (this.#queue.length === MAX_QUEUED_REQUESTS) this.#pause();
  }

  readonly #onResponseClosed = (): void => {
    if (this.#queue.length > 0) setImmediate(this.#startNext);
    else this.#isBusy = false;
  };

  readonly #startNext = (): void => {
    if (this.#socket.destroyed) return;
    const begin = this.#queue.take();
    this.#restartStallTimer();
    begin?.(this.#onResponseClosed);
    if (this.#isPaused && this.#queue.length === 0) this.#resume();
  };

  #restartStallTimer(): void {
    this.#stallTimer?.cancel();
    if (this.#queue.length === 0) return;
    const sentBefore = sentBytes(this.#socket);
    const checkStalled = (): void => {
      if (this.#socket.isPaused() && sentBytes(this.#socket) === sentBefore) this.#socket.destroy();
      else this.#restartStallTimer();
    };
    this.#stallTimer = after(STALL_TIMEOUT_MS, checkStalled, { keepsAlive: false });
  }

  /**
   * Pauses the socket and disables `resume` until the queue is empty. Node's server would otherwise resume it whenever
   * a request is read or completed.
   */
  #pause(): void {
    this.#isPaused = true;
    this.#socket.pause();
    this.#socket.resume = () => this.#socket;
  }

  #resume(): void {
    this.#isPaused = false;
    // Restore the prototype's method.
    Reflect.deleteProperty(this.#socket, "resume");
    this.#socket.resume();
  }
}

function ignore(): void {}
