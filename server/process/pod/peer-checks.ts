import { nodeClock } from "../../lib/system/node-clock.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { PeerClient } from "../../consensus/transport/peer-client.ts";
import { peerClientTls, type PeerTlsSettings } from "../listeners/peer-tls.ts";
import type { PeerCheck } from "../operator-endpoints/phase.ts";

/** Long enough for etcd to look up the caller's address and each name in its certificate. */
const TIMEOUT_MS = 10_000;

/**
 * Returns a function that reports whether this pod can call the given peer URLs with its certificate. Each use returns
 * the latest results, and starts new calls unless some are running. The results are empty until the first calls end.
 */
export function peerChecker(urls: readonly string[], tls: PeerTlsSettings, logger: Logger): () => readonly PeerCheck[] {
  let results: readonly PeerCheck[] = [];
  let isRunning = false;
  const connect = peerClientTls(tls, logger);
  const check = async (url: string): Promise<PeerCheck> => {
    // A new client opens a new connection, so that both sides verify the certificates again.
    const client = new PeerClient({ tls: connect, clock: nodeClock, dialTimeoutMs: TIMEOUT_MS });
    try {
      await client.call({ method: "GET", url, path: "/version", headers: {}, timeoutMs: TIMEOUT_MS });
      return { url };
    } catch (error) {
      // OpenSSL's message has a thread ID and a source file around its reason.
      const { message, cause } = error as Error & { readonly cause?: { readonly reason?: string } };
      return { url, error: cause?.reason === undefined ? message : `${url}: ${cause.reason}` };
    } finally {
      client.close();
    }
  };
  const refresh = async (): Promise<void> => {
    isRunning = true;
    results = await Promise.all(urls.map(check));
    isRunning = false;
  };
  return () => {
    if (!isRunning) void refresh();
    return results;
  };
}
