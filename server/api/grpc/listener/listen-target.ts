import net, { type BoundSocket, type ListenOptions } from "node:net";

/** The address that a listener binds to: a host and port, or the path of a Unix socket. */
export type ListenTarget =
  { readonly host: string; readonly port: number; readonly reusePort?: boolean } | { readonly path: string };

/** The host that stands for all addresses. As in Go, it includes those of IPv6. */
export const ALL_ADDRESSES = "0.0.0.0";

/**
 * Converts a listen URL to a target. `localhost` means the IPv4 loopback address, which Go prefers. An empty host means
 * all addresses.
 */
export function listenTarget(
  url: { readonly host: string; readonly port: number; readonly reusePort?: true } | { readonly path: string },
): ListenTarget {
  if ("path" in url) return { path: url.path };
  const host = url.host === "localhost" ? "127.0.0.1" : url.host === "" ? ALL_ADDRESSES : url.host;
  return { host, port: url.port, reusePort: url.reusePort ?? false };
}

/**
 * Returns the argument for `listen`. An IPv4 address is bound here, because `listen` would first look up the address
 * and compile Node's regular expression for IPv6, which adds 12 ms to startup. Node versions other than the pinned one
 * may lack `BoundSocket`.
 *
 * As in Go, `::` falls back to IPv4 on a kernel without IPv6. Node does that if it gets no host.
 */
export function listenArgument(target: ListenTarget): ListenOptions | BoundSocket {
  if ("host" in target && target.host === "::") return { ...target, host: undefined };
  if (!("host" in target && net.isIPv4(target.host) && "BoundSocket" in net)) return target;
  try {
    return new net.BoundSocket(target);
  } catch {
    // `listen` will fail in the same way, with a readable error message.
    return target;
  }
}
