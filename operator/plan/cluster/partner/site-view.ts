import type { SiteRole } from "../../../types/cluster-spec/partner-schema.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { isAwaitingPartner } from "../../../types/cluster/partner-state.ts";
import type { RunningMember } from "../../../types/cluster/running-member.ts";
import { ordinalOfPeerUrl, type ClusterAddress } from "../../../types/names.ts";
import type { Member, Pod } from "../observation.ts";
import { runningProcesses } from "../running-processes.ts";

export type ProbedProcess = Pick<Pod, "process">;

/** The cluster as the rules of one site see it. `Partner` describes the fields. */
export interface SiteView {
  readonly role: SiteRole;
  readonly members: readonly Member[] | undefined;
  readonly misplaced: Member | undefined;
}

/** Returns the ordinal of the partner's pod that a member belongs to, if it is one of the partner's. */
export function partnerOrdinal(partner: ClusterAddress, { peerUrls: [url = ""] = [] }: Member): number | undefined {
  return ordinalOfPeerUrl(partner, url);
}

/** Derives a site's role and members from the whole member list. Without a list, its newest member gives the role. */
export function siteView(
  cluster: EtcdCluster,
  partner: ClusterAddress,
  probes: readonly ProbedProcess[],
  listed: readonly Member[] | undefined,
): SiteView {
  const running = runningProcesses(probes);
  if (!listed) {
    const [newest] = running.toSorted((a, b) => b.raftIndex - a.raftIndex);
    const role =
      newest?.site?.role ?? cluster.status?.partner?.role ?? (isAwaitingPartner(cluster) ? "Standby" : "Primary");
    return { role, members: undefined, misplaced: undefined };
  }
  const processOf = ({ id }: Member): RunningMember | undefined => running.find(({ memberId }) => memberId === id);
  const members = listed.filter((member) => partnerOrdinal(partner, member) === undefined);
  if (listed.every((member) => member.isLearner || members.includes(member))) {
    const misplaced = members.find((member) => member.isLearner && processOf(member)?.site?.role === "Standby");
    return { role: "Primary", members, misplaced };
  }
  const own = members.filter(({ ordinal }) => ordinal !== undefined);
  const { memberID, podUid } = cluster.status?.operation ?? {};
  // A member can publish its name before it has the data. The next one waits, so that one copy crosses the link at a time.
  const isJoining = (member: Member): boolean =>
    processOf(member)?.healthy !== true && (member.name === "" || (member.id === memberID && podUid !== undefined));
  return {
    role: own.every(({ isLearner }) => isLearner) ? "Standby" : "Switching",
    members: own.map((member) => ({ ...member, isLearner: isJoining(member) })),
    misplaced: own.find((member) => processOf(member)?.isLearner),
  };
}
