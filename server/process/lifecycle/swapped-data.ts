import { hexId, type NodeId } from "../../lib/base/ids.ts";
import type { RemoteMember } from "../../lib/ports/network.ts";

/**
 * Returns advice if this member was started at another voter's peer URL and at none of its own. Returns undefined
 * otherwise. The usual cause is swapped or copied data directories, but the members' addresses may also have changed.
 */
export function swappedDataAdvice(
  members: readonly RemoteMember[],
  selfId: NodeId,
  advertised: readonly string[],
): string | undefined {
  const hasAdvertisedUrl = ({ peerUrls }: RemoteMember): boolean => peerUrls.some((url) => advertised.includes(url));
  const self = members.find(({ id }) => id === selfId);
  const other = members.find((member) => member.id !== selfId && hasAdvertisedUrl(member));
  // A learner that is about to replace a voter may share its URLs.
  if (!self || !other || hasAdvertisedUrl(self) || other.isLearner) return undefined;
  return (
    `this data directory belongs to member ${hexId(selfId)} at ${self.peerUrls.join(",")}, but was ` +
    `started at ${advertised.join(",")}, the address of member ${hexId(other.id)}. If data directories ` +
    "were swapped or copied, stop both members and move each directory back. If addresses have changed, run " +
    '"etcdctl member update"'
  );
}
