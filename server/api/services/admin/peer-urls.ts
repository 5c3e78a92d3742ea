import { DomainError } from "../../../lib/base/domain-error.ts";

const SCHEMES = new Set(["http:", "https:", "unix:", "unixs:"]);

/** Matches a host name or address, followed by a port. An address that contains colons must be in brackets. */
const HOST_AND_PORT = /^(?:\[[\da-fA-F:.%\w]+\]|[^\s:[\]<>"%]*):\d+$/;

/**
 * The maximum number of peer URLs for one member, which is more than any member needs. Every member stores the URLs,
 * and without a limit one request could hold a hundred thousand.
 */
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
