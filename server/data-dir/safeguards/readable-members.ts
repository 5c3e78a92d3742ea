import type { Clock } from "../../ports/clock.ts";
import type { PeerAddress, PeerCalls } from "../../ports/network.ts";
import { pause } from "../../ports/pause.ts";

/** The members may be about to elect a leader. */
const RETRY_MS = 500;

/**
 * The members that answer a linearizable read: they have a quorum, and everything that was committed so far. They are asked again
 * until `wanted` of them answer or the time is up. /downgrade/enabled does such a read, on etcd's members too.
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
    if (readable.length >= minCount || clock.monotonicMs() + RETRY_MS >= deadlineMs) return readable;
    await pause(clock, RETRY_MS);
  }
}
