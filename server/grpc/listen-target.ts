import net, { type BoundSocket } from "node:net";

/** Where a listener binds: a port of an address, or a socket in the file system. */
export type ListenTarget =
  { readonly host: string; readonly port: number; readonly reusePort?: boolean } | { readonly path: string };

/** The target of a listen URL. `localhost` means the IPv4 loopback, as Go prefers it; no host means every address. */
export function listenTarget(
  url: { readonly host: string; readonly port: number; readonly reusePort?: true } | { readonly path: string },
): ListenTarget {
  if ("path" in url) return { path: url.path };
  const host = url.host === "localhost" ? "127.0.0.1" : url.host === "" ? "::" : url.host;
  return { host, port: url.port, reusePort: url.reusePort ?? false };
}

/**
 * What `listen` is given for a target. An IPv4 address is bound here: `listen` would look it up first, and
 * compile its pattern for IPv6 addresses, which takes 12 ms of a start. A Node other than the pinned one may lack `BoundSocket`.
 */
export function bindIfIpv4(target: ListenTarget): ListenTarget | BoundSocket {
  if (!("host" in target && net.isIPv4(target.host) && "BoundSocket" in net)) return target;
  try {
    return new net.BoundSocket(target);
  } catch {
    // `listen` fails in the same way, and says it in words.
    return target;
  }
}
