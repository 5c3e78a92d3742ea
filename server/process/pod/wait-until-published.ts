import { NO_NODE } from "../../lib/base/ids.ts";
import { nodeClock } from "../../lib/system/node-clock.ts";
import type { Node } from "../../member/assembly/node.ts";
import { pause } from "../../lib/ports/pause.ts";

const CHECK_INTERVAL_MS = 1000;
/**
 * If a starting member finds no leader for this long, it serves clients anyway, like a running member that has lost its
 * quorum.
 */
const LEADERLESS_TIMEOUT_MS = 10_000;

/**
 * Waits until the member is published to the cluster, or has been without a leader for `LEADERLESS_TIMEOUT_MS`. Until
 * then, clients are disconnected and try another endpoint. The timeout exists because the other members may be
 * permanently lost. Clients must then be able to read this member's data and take a snapshot.
 */
export async function waitUntilPublished(node: Node, isStopping: () => boolean): Promise<void> {
  const published = node.published.then(() => true);
  let leaderlessMs = 0;
  while (!isStopping() && leaderlessMs < LEADERLESS_TIMEOUT_MS) {
    const tick = pause(nodeClock, CHECK_INTERVAL_MS).then(() => false);
    if (await Promise.race([published, tick])) return;
    // A member that is still receiving the cluster's data has nothing to serve yet.
    const self = node.machine.membership.member(node.selfId);
    const hasJoined = self !== undefined && (!self.isLearner || (self.isStandby === true && self.name !== ""));
    const isLeaderless = node.leadership.leader === NO_NODE && hasJoined;
    leaderlessMs = isLeaderless ? leaderlessMs + CHECK_INTERVAL_MS : 0;
  }
}
