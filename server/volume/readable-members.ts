import type { Clock } from "../ports/clock.ts";
import type { PeerAddress, PeerCalls } from "../ports/network.ts";
import { pause } from "../ports/pause.ts";

/** The members may be about to elect a leader. */
const READ_AGAIN_MS = 500;

/**
 * The members that answer a linearizable read: they have a quorum, and everything that was committed so far. They are asked again
 * until `wanted` of them answer or the time is up. /downgrade/enabled does such a read, on etcd's members too.
 */
export async function readableMembers(
  members: readonly PeerAddress[],
  { wanted, timeoutMs }: { readonly wanted: number; readonly timeoutMs: number },
  { calls, clock }: { readonly calls: PeerCalls; readonly clock: Clock },
): Promise<readonly PeerAddress[]> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const leftMs = deadlineMs - clock.monotonicMs();
    const reads = await Promise.allSettled(members.map(({ peerUrls }) => calls.downgradeEnabled(peerUrls, leftMs)));
    const readable = members.filter((_, at) => reads[at]?.status === "fulfilled");
    if (readable.length >= wanted || clock.monotonicMs() + READ_AGAIN_MS >= deadlineMs) return readable;
    await pause(clock, READ_AGAIN_MS);
  }
}
