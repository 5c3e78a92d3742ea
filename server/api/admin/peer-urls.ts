import { DomainError } from "../../base/domain-error.ts";

const SCHEMES = new Set(["http:", "https:", "unix:", "unixs:"]);

/** A name, or an address that has brackets if it has colons; then a port. */
const HOST_AND_PORT = /^(?:\[[\da-fA-F:.%\w]+\]|[^\s:[\]<>"%]*):\d+$/;

/** More than a member ever has. All members keep them, and a request has room for a hundred thousand. */
export const MAX_PEER_URLS = 100;

/**
 * Validates a member's peer URLs as etcd's types.NewURLs does: it rejects an empty list, an unknown scheme, a missing
 * port and a path. It also rejects more than MAX_PEER_URLS.
 */
export function checkPeerUrls(urls: readonly string[]): void {
  if (urls.length === 0 || urls.length > MAX_PEER_URLS || !urls.every(isPeerUrl))
    throw new DomainError("member-bad-urls");
}

function isPeerUrl(text: string): boolean {
  const match = /^([a-z]+:)\/\/([^/?#]+)$/.exec(text);
  if (!match) return false;
  const [, scheme = "", authority = ""] = match;
  if (!SCHEMES.has(scheme)) return false;
  return scheme.startsWith("unix") || HOST_AND_PORT.test(authority);
}
