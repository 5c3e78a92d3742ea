import type { TLSSocket } from "node:tls";

/**
 * The maximum number of key updates and session tickets per window. Normal TLS libraries update keys only after
 * gigabytes of data, and send two tickets.
 */
const MAX_MESSAGES = 32;
const WINDOW_MS = 10_000;

/**
 * Closes a connection that abuses TLS after the handshake, by causing an error or by sending a flood of key updates or
 * session tickets. After an error, Node would keep reading into an unbounded buffer. Each key update or ticket costs
 * CPU time in OpenSSL. None of this input is application data, so the server's memory and time limits for clients do
 * not cover it.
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
