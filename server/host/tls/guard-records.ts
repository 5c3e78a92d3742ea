import type { TLSSocket } from "node:tls";

/** Libraries change keys after gigabytes, and send two tickets. */
const MAX_MESSAGES = 32;
const WINDOW_MS = 10_000;

/**
 * Ends a connection that abuses TLS after its handshake. None of this is data, so no share of memory or time sees it: after an error
 * Node goes on reading into a buffer without end, and key updates and tickets keep OpenSSL busy for as long as they come.
 */
export function guardRecords(socket: TLSSocket): void {
  let count = 0;
  let sinceMs = performance.now();
  const onMessage = (): void => {
    if (performance.now() - sinceMs > WINDOW_MS) [count, sinceMs] = [0, performance.now()];
    if (++count > MAX_MESSAGES) socket.destroy(new Error("tls: too many non-advancing records"));
  };
  socket.on("keylog", onMessage).on("session", onMessage);
  socket.on("error", () => socket.destroy());
}
