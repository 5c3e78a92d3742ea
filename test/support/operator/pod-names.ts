import dns from "node:dns";

/**
 * A preload script for a server (`node --import`) that resolves the host names of pods to this machine. Normally only
 * the DNS of a Kubernetes cluster resolves them. This lets a test on loopback use the same URLs as pods.
 */
const SUFFIX = ".pods.test";

const lookup = dns.lookup as (...args: unknown[]) => unknown;
const patched = (hostname: string, ...rest: unknown[]): unknown =>
  lookup.call(dns, hostname.endsWith(SUFFIX) ? "127.0.0.1" : hostname, ...rest);
Object.assign(dns, { lookup: patched });
