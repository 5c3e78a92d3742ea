import dns from "node:dns";

/**
 * Preload for a server (`node --import`) that resolves pod names to this machine. Only a cluster's DNS would resolve
 * them otherwise. This lets a test on loopback use the same URLs as pods.
 */
const SUFFIX = ".pods.test";

const lookup = dns.lookup as (...args: unknown[]) => unknown;
const patched = (hostname: string, ...rest: unknown[]): unknown =>
  lookup.call(dns, hostname.endsWith(SUFFIX) ? "127.0.0.1" : hostname, ...rest);
Object.assign(dns, { lookup: patched });
