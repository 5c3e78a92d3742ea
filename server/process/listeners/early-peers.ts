import type { Config } from "../config/config.ts";
import { isLoopback } from "../config/cluster/member-local-address.ts";
import { nodeClock } from "../../lib/system/node-clock.ts";
import { pause } from "../../lib/ports/pause.ts";
import type { PeerServer } from "./peer-server.ts";

/**
 * How long to wait for peers to dial this member. Both values exceed a peer's delay between two attempts
 * (`transport/dial-backoff`). The shorter value covers the delay after a refused connection on loopback. The longer
 * value also covers proxies and host names that did not resolve.
 */
const LOOPBACK_DIAL_WINDOW_MS = 300;
const DIAL_WINDOW_MS = 1200;

/**
 * Finds the running members that are trying to reach this one before it has started. Waits long enough for each of them
 * to dial the peer port, and resolves with their peer URLs.
 */
export async function earlyPeers(
  config: Pick<Config, "initialAdvertisePeerUrls">,
  peerServer: Pick<PeerServer, "waitingPeerUrls">,
): Promise<readonly string[]> {
  await pause(nodeClock, peerDialWindowMs(config));
  return peerServer.waitingPeerUrls();
}

/**
 * Returns how long to wait after the peer port opens. Within that time, every running member that is trying to reach
 * this member dials the port.
 */
export function peerDialWindowMs({ initialAdvertisePeerUrls }: Pick<Config, "initialAdvertisePeerUrls">): number {
  const isLocal = initialAdvertisePeerUrls.every((url) => !("host" in url) || isLoopback(url.host));
  return isLocal ? LOOPBACK_DIAL_WINDOW_MS : DIAL_WINDOW_MS;
}
