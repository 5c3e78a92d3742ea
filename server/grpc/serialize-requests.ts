import type { IncomingMessage, RequestListener, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { Fifo } from "../base/fifo.ts";
import { after, type RunningTimer } from "../timers/after.ts";
import { sentBytes } from "./sent-bytes.ts";

/** Requests that may wait on a connection before it is read no further. */
const MAX_WAITING = 64;
/** A connection that is not read shows no hang-up, and behind a watch its line never moves. It ends when nothing was sent for so long. */
const STALL_TIMEOUT_MS = 5 * 60 * 1000;

/** Answers a request whose turn has come. `hasNext` says whether another one waits behind it by now. */
export type SerialRequestHandler = (request: IncomingMessage, response: ServerResponse, hasNext: () => boolean) => void;

/**
 * Requests of HTTP/1.1 that come without waiting for answers are answered one after the other, as by Go's server, and others
 * have their turn between them: a packet may hold a thousand.
 */
export function serializeRequests(handler: SerialRequestHandler): RequestListener {
  const queues = new WeakMap<Socket, PipelineQueue>();
  return (request, response) => {
    const { socket } = request;
    let queue = queues.get(socket);
    if (!queue) queues.set(socket, (queue = new PipelineQueue(socket)));
    // It may fail before anybody has looked at it.
    request.on("error", ignore);
    queue.enqueue((next) => {
      response.once("close", next);
      handler(request, response, queue.hasNext);
    });
  };
}

/** The requests of one connection. */
class PipelineQueue {
  readonly #socket: Socket;
  readonly #waiting = new Fifo<(next: () => void) => void>();
  #isBusy = false;
  #isPaused = false;
  #stallTimer: RunningTimer | undefined;

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.once("close", () => this.#stallTimer?.cancel());
  }

  readonly hasNext = (): boolean => this.#waiting.length > 0;

  enqueue(begin: (next: () => void) => void): void {
    if (!this.#isBusy) {
      this.#isBusy = true;
      begin(this.#onResponseClosed);
      return;
    }
    this.#waiting.push(begin);
    if (this.#waiting.length === 1) this.#restartStallTimer();
    if (this.#waiting.length === MAX_WAITING) this.#pause();
  }

  readonly #onResponseClosed = (): void => {
    if (this.#waiting.length > 0) setImmediate(this.#next);
    else this.#isBusy = false;
  };

  readonly #next = (): void => {
    if (this.#socket.destroyed) return;
    const begin = this.#waiting.take();
    this.#restartStallTimer();
    begin?.(this.#onResponseClosed);
    if (this.#isPaused && this.#waiting.length === 0) this.#resume();
  };

  #restartStallTimer(): void {
    this.#stallTimer?.cancel();
    if (this.#waiting.length === 0) return;
    const sentBefore = sentBytes(this.#socket);
    const checkStalled = (): void => {
      if (this.#socket.isPaused() && sentBytes(this.#socket) === sentBefore) this.#socket.destroy();
      else this.#restartStallTimer();
    };
    this.#stallTimer = after(STALL_TIMEOUT_MS, checkStalled, { keepsAlive: false });
  }

  /** Node's server resumes a connection with every request that is read or answered: until the line is empty it may not. */
  #pause(): void {
    this.#isPaused = true;
    this.#socket.pause();
    this.#socket.resume = () => this.#socket;
  }

  #resume(): void {
    this.#isPaused = false;
    // The method of its class is there again.
    Reflect.deleteProperty(this.#socket, "resume");
    this.#socket.resume();
  }
}

function ignore(): void {}
