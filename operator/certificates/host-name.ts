import { isIP } from "node:net";

/**
 * Normalizes a DNS name or IP address for comparison with the names in a certificate. Returns undefined if the text is
 * neither.
 */
export function hostName(text: string): string | undefined {
  const version = isIP(text);
  if (version === 6) return new URL(`http://[${text}]`).hostname.slice(1, -1);
  return version === 4 || !text.includes(":") ? text.toLowerCase() : undefined;
}

/** Returns the valid hosts, normalized, deduplicated and sorted. */
export function hostNames(hosts: readonly string[]): readonly string[] {
  return [...new Set(hosts.flatMap((host) => hostName(host) ?? []))].toSorted();
}
