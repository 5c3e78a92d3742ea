import type { Config } from "../config.ts";
import { isIpAddress } from "../values/server-url.ts";

/** The part of the configuration that determines the local address. */
export type LocalAddressConfig = Pick<Config, "featureGates" | "initialAdvertisePeerUrls">;

const LOOPBACK = /^(127\.|::1$|::ffff:127\.)/i;
const UNSPECIFIED = new Set(["0.0.0.0", "::"]);

/**
 * Returns the source address for connections to peers if the feature gate SetMemberLocalAddr is enabled. It chooses the
 * first advertised IP address that is neither loopback nor unspecified, because peers check the source address against
 * this member's certificate. Returns undefined if the gate is disabled or there is no such address. The operating
 * system then chooses the address.
 */
export function memberLocalAddress({ featureGates, initialAdvertisePeerUrls }: LocalAddressConfig): string | undefined {
  if (!featureGates.SetMemberLocalAddr) return undefined;
  const hosts = initialAdvertisePeerUrls.flatMap((url) => ("host" in url ? [url.host] : []));
  return hosts.find((host) => isIpAddress(host) && !isLoopback(host) && !UNSPECIFIED.has(host));
}

/** Checks whether a host is reachable only from this machine. */
export function isLoopback(host: string): boolean {
  return host === "localhost" || LOOPBACK.test(host);
}
