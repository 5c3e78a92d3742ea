import { once } from "node:events";
import { createServer, type ListenOptions, type Server } from "node:net";

/** The errors of a host without IPv6, and of a port that another socket has on an IPv6 address. */
const UNAVAILABLE_CODES: ReadonlySet<string | undefined> = new Set([
  "EAFNOSUPPORT",
  "EPROTONOSUPPORT",
  "EADDRNOTAVAIL",
  "EADDRINUSE",
]);

/**
 * Listens on all IPv6 addresses, and passes the connections to a server that listens on IPv4. One socket for both
 * families would report its IPv4 callers as `::ffff:…`. Resolves with undefined if IPv6 is not available for the port.
 */
export async function listenIpv6Companion(server: Server, options: ListenOptions): Promise<Server | undefined> {
  const companion = createServer({ noDelay: true }, (socket) => server.emit("connection", socket));
  try {
    await once(companion.listen({ ...options, host: "::", ipv6Only: true }), "listening");
    return companion;
  } catch (error) {
    if (UNAVAILABLE_CODES.has((error as NodeJS.ErrnoException).code)) return undefined;
    throw error;
  }
}
