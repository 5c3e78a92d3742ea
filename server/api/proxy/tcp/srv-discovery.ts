import { resolveSrv } from "node:dns/promises";
import { connect } from "node:tls";
import type { Logger } from "../../../lib/ports/logger.ts";
import type { Remote } from "./remote-picker.ts";

/** How long an endpoint may take to complete the TLS handshake. */
const HANDSHAKE_TIMEOUT_MS = 5000;

/** An endpoint from an SRV record, with its URL. */
export interface DiscoveredEndpoint extends Remote {
  readonly url: string;
}

/** The options for looking up SRV records and validating their endpoints. */
export interface SrvDiscoveryOptions {
  /** The domain to query (--discovery-srv). The endpoints' certificates must also be valid for this name. */
  readonly domain: string;
  /** The suffix for the service name (--discovery-srv-name). */
  readonly serviceName: string;
  /** Whether endpoints are accepted without validation (--insecure-discovery). */
  readonly isInsecure: boolean;
  readonly ca: Uint8Array | undefined;
  readonly logger: Logger;
  readonly lookup?: typeof resolveSrv;
}

/**
 * Returns the endpoints of `_etcd-client-ssl._tcp.DOMAIN` and `_etcd-client._tcp.DOMAIN`. Unless `isInsecure` is set,
 * it omits those that do not present a valid certificate for the domain. Rejects if both lookups fail.
 */
export async function discoverEndpoints(options: SrvDiscoveryOptions): Promise<readonly DiscoveredEndpoint[]> {
  const { domain, logger, isInsecure } = options;
  const secure = await lookUp(options, "etcd-client-ssl", "https");
  const plaintext = await lookUp(options, "etcd-client", "http");
  if (secure instanceof Error && plaintext instanceof Error) {
    throw new Error(`dns lookup errors: ${secure.message} and ${plaintext.message}`);
  }
  const found = [secure, plaintext].flatMap((records) => (records instanceof Error ? [] : records));
  const fields = { "srv-server": domain, endpoints: found.map(({ url }) => url) };
  logger.info("discovered cluster from SRV", fields);
  if (isInsecure) return found;
  logger.info("validating discovered SRV endpoints", fields);
  const refusals = await Promise.all(found.map((endpoint) => validateEndpoint(endpoint, options)));
  const validated = found.filter((_, index) => refusals[index] === undefined);
  const endpoints = validated.map(({ url }) => url);
  const problems = refusals.filter((refusal) => refusal !== undefined);
  if (problems.length === 0) {
    logger.info("using validated discovered SRV endpoints", { "srv-server": domain, endpoints });
  } else {
    logger.warn("failed to validate discovered endpoints", { "srv-server": domain, endpoints, error: problems.join() });
  }
  return validated;
}

async function lookUp(
  { domain, serviceName, lookup = resolveSrv }: SrvDiscoveryOptions,
  service: string,
  scheme: "http" | "https",
): Promise<readonly DiscoveredEndpoint[] | Error> {
  const fullName = serviceName === "" ? service : `${service}-${serviceName}`;
  try {
    const records = await lookup(`_${fullName}._tcp.${domain}`);
    const inOrder = records.toSorted((a, b) => a.priority - b.priority || b.weight - a.weight);
    return inOrder.map(({ name, port, priority, weight }) => {
      const url = `${scheme}://${name}:${String(port)}`;
      return { host: name, port, priority, weight, url };
    });
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}

/** Returns the reason for rejecting an endpoint, or undefined if it presents a valid certificate for the domain. */
function validateEndpoint(
  { url, host, port }: DiscoveredEndpoint,
  { domain, ca }: SrvDiscoveryOptions,
): Promise<string | undefined> {
  if (!url.startsWith("https:")) return Promise.resolve(`"${url}" is insecure`);
  return new Promise((resolve) => {
    const socket = connect({ host, port, servername: domain, ...(ca && { ca: Buffer.from(ca) }) });
    const finish = (refusal: string | undefined): void => {
      socket.destroy();
      resolve(refusal);
    };
    socket.setTimeout(HANDSHAKE_TIMEOUT_MS, () => finish(`"${url}" failed to dial (timeout)`));
    socket.once("error", (error) => finish(`"${url}" failed to dial (${error.message})`));
    socket.once("secureConnect", () => finish(undefined));
  });
}
