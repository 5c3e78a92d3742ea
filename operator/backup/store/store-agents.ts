import { Agent as HttpAgent } from "node:http";
import { Agent as HttpsAgent } from "node:https";

/** How connections to a store and to its STS server are made. */
export interface StoreNetwork {
  /** Certificates in PEM, one of which has signed the server's; the well-known authorities if undefined. */
  readonly ca?: string | undefined;
  readonly proxy?: StoreProxy | undefined;
}

export interface StoreProxy {
  /** May hold a user name and a password, so it is never logged. */
  readonly url: string;
  /** Hosts to reach directly, as NO_PROXY lists them. */
  readonly noProxy: string;
}

/** Agents for the SDK. They are instances, because the SDK drops the options of its own agents for large uploads. */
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
