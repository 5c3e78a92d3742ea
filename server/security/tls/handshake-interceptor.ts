import { getFips } from "node:crypto";
import { readSync } from "node:fs";
import type { TLSSocket } from "node:tls";
import { must } from "../../lib/base/assert.ts";
import { after, type RunningTimer } from "../../lib/timers/after.ts";

/** The same timeout as in Node's own TLS server. */
const HANDSHAKE_TIMEOUT_MS = 120_000;
/**
 * The factor by which the pause between polls grows. Polling makes a handshake at most a fifth slower, and a connection
 * that sends nothing is polled about 60 times before it times out.
 */
const BACKOFF_FACTOR = 1.2;
const readBuffer = Buffer.allocUnsafeSlow(16 * 1024);

/**
 * Node's internal handle of a TLS socket. Node itself calls `receive` with input that was read before the handshake
 * began.
 */
interface TlsHandle {
  readonly fd: number;
  reading: boolean;
  onerror: (error: Error & { readonly library?: string }) => void;
  readStart(): number;
  readStop(): number;
  receive(bytes: Buffer): void;
}

export interface InterceptorOptions {
  /**
   * Input that was read before the handshake began. It is processed without a call to `waitForBudget`, because the
   * caller has already accounted for it.
   */
  readonly initialInput?: Buffer | undefined;
  /** Limits the time spent on handshakes. Resolves when this many more bytes of input may be processed. */
  readonly waitForBudget?: ((bytes: number) => Promise<void>) | undefined;
  /** Screens the input and forwards the accepted bytes to OpenSSL. Throws to close the connection. */
  readonly screen: (input: Buffer, forward: (bytes: Buffer) => void) => void;
}

/**
 * Intercepts a socket's input during the TLS handshake, so that it can be screened before OpenSSL sees it. After the
 * handshake, Node reads as usual, at no extra cost.
 *
 * Node has no hook for this. A JavaScript stream beneath TLS would work, but would slow down every later byte. This
 * class therefore stops Node's reading and polls the file descriptor.
 */
export class HandshakeInterceptor {
  readonly #socket: TLSSocket;
  readonly #options: InterceptorOptions;
  #timer: RunningTimer | undefined;
  #pauseMs = 1;
  #totalPauseMs = 0;
  #isIntercepting = true;
  #nodeErrorHandler: TlsHandle["onerror"] | undefined;

  constructor(socket: TLSSocket, options: InterceptorOptions) {
    this.#socket = socket;
    this.#options = options;
  }

  start(): void {
    const handle = this.#handle();
    if (!handle) return;
    handle.readStop();
    // Node starts reading by itself unless this flag is already set.
    handle.reading = true;
    const { onerror } = handle;
    // OpenSSL's own chain verification, whose result is ignored, leaves errors in its error queue, and Node would fail
    // the next read with them. Those errors are dropped here. A real handshake failure is reported as an error of the
    // SSL library.
    // oxlint-disable-next-line unicorn/prefer-add-event-listener -- a handle has no listeners
    handle.onerror = (error) => {
      if (error.library === undefined || error.message.includes("SSL routines")) onerror.call(handle, error);
    };
    this.#nodeErrorHandler = onerror;
    this.#socket.prependOnceListener("secure", () => this.#stopIntercepting());
    this.#socket.once("close", this.#cancelPause);
    this.#run().catch((error: unknown) => this.#socket.destroy(error as Error));
  }

  async #run(): Promise<void> {
    const { initialInput, waitForBudget, screen } = this.#options;
    const forward = (bytes: Buffer): void => this.#handle()?.receive(bytes);
    // Let the socket's owner add its listeners first.
    await Promise.resolve();
    if (initialInput) screen(initialInput, forward);
    // The remote side needs a round trip to respond.
    if (this.#handle()) await this.#pause();
    for (let handle = this.#handle(); handle; handle = this.#handle()) {
      if (!this.#isIntercepting) return;
      const input = readAvailable(handle.fd);
      if (input === undefined) await this.#pause();
      // Node detects the end of the input itself once it resumes reading.
      else if (input.length === 0) this.#stopIntercepting();
      else {
        await (waitForBudget ? waitForBudget(input.length) : new Promise(setImmediate));
        screen(input, forward);
      }
    }
  }

  #pause(): Promise<void> {
    if (this.#totalPauseMs > HANDSHAKE_TIMEOUT_MS) throw new Error("tls: handshake timed out");
    this.#pauseMs *= BACKOFF_FACTOR;
    this.#totalPauseMs += this.#pauseMs;
    return new Promise((resolve) => (this.#timer = after(this.#pauseMs, resolve)));
  }

  readonly #cancelPause = (): void => this.#timer?.cancel();

  /** Returns the socket to Node, and removes the references that would keep the handshake's state in memory. */
  #stopIntercepting(): void {
    this.#isIntercepting = false;
    this.#socket.off("close", this.#cancelPause);
    // This is the cheapest call that clears the errors that chain verification left in OpenSSL's queue.
    getFips();
    const handle = this.#handle();
    if (!handle) return;
    // oxlint-disable-next-line unicorn/prefer-add-event-listener -- a handle has no listeners
    handle.onerror = must(this.#nodeErrorHandler);
    handle.readStart();
  }

  #handle(): TlsHandle | undefined {
    const { _handle: handle, destroyed } = this.#socket as TLSSocket & { readonly _handle?: TlsHandle | null };
    return !destroyed && handle && handle.fd >= 0 ? handle : undefined;
  }
}

/**
 * Reads without blocking. Returns undefined if no data is available yet, and an empty buffer at the end of the input.
 */
function readAvailable(fd: number): Buffer | undefined {
  // Node reports the absence of data with an error, whose stack trace would be most of a poll's cost.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    return Buffer.from(readBuffer.subarray(0, readSync(fd, readBuffer)));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EAGAIN") return undefined;
    throw error;
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}
