import type { TLSSocket } from "node:tls";

/**
 * The limit on key updates and session tickets per window. TLS libraries update keys only after gigabytes of data, and
 * send two tickets.
 */
const MAX_MESSAGES = 32;
const WINDOW_MS = 10_000;

/**
 * Closes a connection that abuses TLS after the handshake, by causing an error or by flooding key updates or session
 * tickets. After an error, Node would keep reading into an unbounded buffer, and each key update or ticket keeps
 * OpenSSL busy. None of this is application data, so no memory or time budget counts it.
 */
export function guardRecords(socket: TLSSocket): void {
  let count = 0;
  let windowStartMs = performance.now();
  const onMessage = (): void => {
    if (performance.now() - windowStartMs > WINDOW_MS) [count, windowStartMs] = [0, performance.now()];
    if (++count > MAX_MESSAGES) socket.destroy(new Error("tls: too many non-advancing records"));
  };
  socket.on("keylog", onMessage).on("session", onMessage);
  socket.on("error", () => socket.destroy());
}
