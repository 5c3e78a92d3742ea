import { hexId, type NodeId } from "../base/ids.ts";
import type { RemoteMember } from "../ports/network.ts";

/**
 * What is wrong if a member is started at the peer URLs of another one: most often data dirs were swapped or copied. Nobody can say
 * for sure, for addresses change, too. Undefined: nothing is.
 */
export function swappedDataAdvice(
  members: readonly RemoteMember[],
  selfId: NodeId,
  advertised: readonly string[],
): string | undefined {
  const hasAdvertisedUrl = ({ peerUrls }: RemoteMember): boolean => peerUrls.some((url) => advertised.includes(url));
  const self = members.find(({ id }) => id === selfId);
  const other = members.find((member) => member.id !== selfId && hasAdvertisedUrl(member));
  // A learner may be told to take the place of a voter.
  if (!self || !other || hasAdvertisedUrl(self) || other.isLearner) return undefined;
  return (
    `this data directory belongs to member ${hexId(selfId)} at ${self.peerUrls.join(",")}, but was ` +
    `started at ${advertised.join(",")}, the address of member ${hexId(other.id)}. If data directories ` +
    "were swapped or copied, stop both members and move each directory back. If addresses have changed, run " +
    '"etcdctl member update"'
  );
}
