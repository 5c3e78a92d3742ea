import { Agent as HttpAgent } from "node:http";
import { Agent as HttpsAgent } from "node:https";

/** The network settings for connections to a store and to its STS server. */
export interface StoreNetwork {
  /** The PEM CA certificates that verify the server. Defaults to the well-known CAs. */
  readonly ca?: string | undefined;
  readonly proxy?: StoreProxy | undefined;
}

export interface StoreProxy {
  /** The proxy's URL. It may hold a user name and a password, so it is never logged. */
  readonly url: string;
  /** Hosts to reach directly, as NO_PROXY lists them. */
  readonly noProxy: string;
}

/**
 * Creates the HTTP agents for the SDK. They are passed as instances, because the SDK drops the options of its own
 * agents for large uploads.
 */
export function storeAgents(
  { ca, proxy }: StoreNetwork,
  idleTimeoutMs?: number,
): { httpAgent: HttpAgent; httpsAgent: HttpsAgent } {
  const options = {
    keepAlive: true,
    ...(idleTimeoutMs !== undefined && { timeout: idleTimeoutMs }),
    ...(proxy && { proxyEnv: { HTTP_PROXY: proxy.url, HTTPS_PROXY: proxy.url, NO_PROXY: proxy.noProxy } }),
  };
  return {
    httpAgent: new HttpAgent(options),
    httpsAgent: new HttpsAgent({ ...options, ...(ca !== undefined && { ca }) }),
  };
}
