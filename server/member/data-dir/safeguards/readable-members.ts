import type { Clock } from "../../../lib/ports/clock.ts";
import type { PeerAddress, PeerCalls } from "../../../lib/ports/network.ts";
import { pause } from "../../../lib/ports/pause.ts";

/** The delay between attempts. The members may be about to elect a leader. */
const RETRY_INTERVAL_MS = 500;

/**
 * Returns the members that can serve a linearizable read, which proves that they have a quorum and every entry
 * committed so far. It retries until `minCount` of them respond or the timeout passes. It calls /downgrade/enabled,
 * which does such a read on etcd members too.
 */
export async function readableMembers(
  members: readonly PeerAddress[],
  { minCount, timeoutMs }: { readonly minCount: number; readonly timeoutMs: number },
  { calls, clock }: { readonly calls: PeerCalls; readonly clock: Clock },
): Promise<readonly PeerAddress[]> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const remainingMs = deadlineMs - clock.monotonicMs();
    const reads = await Promise.allSettled(
      members.map(({ peerUrls }) => calls.downgradeEnabled(peerUrls, remainingMs)),
    );
    const readable = members.filter((_, position) => reads[position]?.status === "fulfilled");
    if (readable.length >= minCount || clock.monotonicMs() + RETRY_INTERVAL_MS >= deadlineMs) return readable;
    await pause(clock, RETRY_INTERVAL_MS);
  }
}
