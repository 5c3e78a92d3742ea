import type { Clock } from "../../../lib/ports/clock.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import { pause } from "../../../lib/ports/pause.ts";

/** The time limit that all DNS lookups of one member start share (etcd's VerifyBootstrap). */
const RESOLVE_TIMEOUT_MS = 30_000;
const RETRY_INTERVAL_MS = 1000;

/** Checks whether two lists of URLs refer to the same endpoints. */
export type SameUrls = (a: readonly string[], b: readonly string[]) => Promise<boolean>;

export interface ResolverDependencies {
  /** Resolves a host to one address. An IP address resolves to itself. */
  readonly resolveHost: (host: string) => Promise<string>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Checks whether two lists hold exactly the same strings, in any order. */
export function sameStrings(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.toSorted().join(" ") === b.toSorted().join(" ");
}

/**
 * Returns a function that compares URLs as etcd does (netutil.URLStringsEqual). If the strings differ, it compares the
 * resolved addresses of the hosts. A failed lookup is retried. A name that never resolves matches only itself.
 */
export function sameUrlsByAddress(resolver: ResolverDependencies): SameUrls {
  let deadlineMs: number | undefined;
  const lookups = new Map<string, Promise<string>>();
  function resolveCached(host: string): Promise<string> {
    deadlineMs ??= resolver.clock.monotonicMs() + RESOLVE_TIMEOUT_MS;
    const address = lookups.get(host) ?? resolveWithDeadline(deadlineMs, host, resolver);
    lookups.set(host, address);
    return address;
  }
  return async (a, b) => {
    if (sameStrings(a, b)) return true;
    const [left, right] = [a.map(splitUrl), b.map(splitUrl)];
    // Skip the lookups if the URLs differ in more than their hosts, for example in a port.
    if (!sameStrings(left.map(withoutHost), right.map(withoutHost))) return false;
    const resolveAll = (urls: readonly UrlParts[]): Promise<readonly string[]> =>
      Promise.all(urls.map(async (url) => `${withoutHost(url)} ${url.host && (await resolveCached(url.host))}`));
    return sameStrings(...(await Promise.all([resolveAll(left), resolveAll(right)])));
  };
}

interface UrlParts {
  /** Empty if the URL has no host to resolve. */
  readonly host: string;
  readonly scheme: string;
  readonly rest: string;
}

function splitUrl(text: string): UrlParts {
  const url = URL.parse(text);
  if (url?.protocol !== "http:" && url?.protocol !== "https:") return { host: "", scheme: "", rest: text };
  const host = url.hostname.replace(/^\[|\]$/g, "");
  return { host, scheme: url.protocol, rest: `${url.port}${url.pathname}${url.search}` };
}

function withoutHost({ scheme, rest }: UrlParts): string {
  return `${scheme}${rest}`;
}

/** Returns the address of a host, or its name if it does not resolve before the deadline. */
async function resolveWithDeadline(deadlineMs: number, host: string, resolver: ResolverDependencies): Promise<string> {
  if (host === "localhost") return "127.0.0.1";
  const { clock, logger } = resolver;
  const { promise: timedOut, resolve: onTimeout } = Promise.withResolvers<string>();
  const timer = clock.after(deadlineMs - clock.monotonicMs(), () => {
    logger.warn("failed to resolve URL Host; returning", { host });
    onTimeout(host);
  });
  const address = await Promise.race([timedOut, resolveWithRetries(deadlineMs, host, resolver)]);
  timer.cancel();
  return address;
}

async function resolveWithRetries(deadlineMs: number, host: string, resolver: ResolverDependencies): Promise<string> {
  const { resolveHost, clock, logger } = resolver;
  for (;;) {
    try {
      const address = await resolveHost(host);
      logger.info("resolved URL Host", { host, "resolved-addr": address });
      return address;
    } catch (error) {
      if (clock.monotonicMs() >= deadlineMs) return host;
      logger.warn("failed to resolve URL Host", { host, "retry-interval": "1s", error: (error as Error).message });
      await pause(clock, RETRY_INTERVAL_MS);
    }
  }
}
