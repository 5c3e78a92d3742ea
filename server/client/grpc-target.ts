import { isIP } from "node:net";

/** The server name for an endpoint that is an IP address, which Node does not accept for SNI (RFC 6066). */
const PLACEHOLDER_SERVER_NAME = "address.invalid";

/** Returns what grpc-js dials for an endpoint, which is `host:port` or a URL. */
export function grpcTarget(endpoint: string): string {
  const [, scheme = "", rest = ""] = /^(https?|unixs?):\/\/(.*)$/.exec(endpoint) ?? [];
  if (scheme.startsWith("unix")) return `unix:${rest}`;
  return scheme === "" ? endpoint : (rest.split("/", 1)[0] ?? "");
}

/** Checks whether an endpoint uses TLS. As in etcd's client, the TLS settings decide only if it has no scheme. */
export function isEncrypted(endpoint: string, tls: object | undefined): boolean {
  return /^(https|unixs):/.test(endpoint) || (tls !== undefined && !isPlaintextUrl(endpoint));
}

/** Checks whether an endpoint's scheme rules out TLS. */
export function isPlaintextUrl(endpoint: string): boolean {
  return /^(http|unix):/.test(endpoint);
}

/** Returns the host of `host:port` or `[address]:port`. Any other target is returned unchanged. */
export function hostOf(target: string): string {
  const [, bracketed, unbracketed] = /^(?:\[([^\]]+)\]|([^:]+))(?::\d+)?$/.exec(target) ?? [];
  return bracketed ?? unbracketed ?? target;
}

/** Returns the name to send in the TLS handshake with a host. */
export function sniName(host: string): string {
  return isIP(host) === 0 ? host : PLACEHOLDER_SERVER_NAME;
}
