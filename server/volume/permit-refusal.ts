import { hexId } from "../base/ids.ts";
import type { MemberIdentity } from "./bootstrap.ts";
import type { OwnerFile, StartedOwner } from "./owner-file.ts";
import { isSamePermit, type AdoptPermit, type Permit } from "./permit.ts";
import { isSameMember, memberOf, permittedMember } from "./permitted-member.ts";
import { adoptableOwner, isPrepared, isRestored, judgeVolume, type Pod, type VolumeContents } from "./volume.ts";

/**
 * How far a permit's time may be from the pod's when it is offered. An empty volume cannot know that a permit was used
 * on it before; with this, one that somebody has kept does not start it again later.
 */
const MAX_DISTANCE_MS = 15 * 60 * 1000;

/** The pod that a permit is offered to. */
export interface PermitTaker extends Pod {
  /** Where its peers reach it: what its entry in the permit's initial cluster has to say. */
  readonly peerUrl: string;
}

/**
 * Why a permit, whose signature is right, does not start this pod on what its volume holds; undefined: it does. The
 * permit, the pod, the owner file and the data all have to agree.
 */
export function refusalOfPermit(
  permit: Permit,
  taker: PermitTaker,
  contents: VolumeContents,
  nowMs: number,
): string | undefined {
  return (
    otherPod(permit, taker) ?? oddCluster(permit, taker) ?? misfit(permit, taker, contents) ?? otherTime(permit, nowMs)
  );
}

function otherTime({ issuedAt }: Permit, nowMs: number): string | undefined {
  if (Math.abs(Date.parse(issuedAt) - nowMs) <= MAX_DISTANCE_MS) return undefined;
  return (
    `the permit was issued at ${issuedAt}, but the time here is ${new Date(nowMs).toISOString()}, and a ` +
    "permit is valid for 15 minutes; issue a new one, or synchronize the clocks"
  );
}

function otherPod(permit: Permit, taker: PermitTaker): string | undefined {
  if (permit.clusterUid !== taker.clusterUid) {
    return `the permit is for cluster ${permit.clusterUid}, but this pod belongs to ${taker.clusterUid}`;
  }
  if (permit.podName !== taker.podName)
    return `the permit is for pod ${permit.podName}, but this is pod ${taker.podName}`;
  if (permit.podUid !== taker.podUid) {
    return `the permit is for the pod with UID ${permit.podUid}, but pod ${taker.podName} has UID ${taker.podUid}`;
  }
  return undefined;
}

function oddCluster(permit: Permit, { clusterUid, podName, peerUrl }: PermitTaker): string | undefined {
  const { mode, token, initialCluster } = permit;
  if (token !== clusterUid) return `the permit's token is ${token}: it must be the cluster's UID ${clusterUid}`;
  const own = initialCluster.filter(({ name }) => name === podName);
  if (own.length !== 1 || own[0]?.peerUrls.join(",") !== peerUrl) {
    return `the permit's initialCluster must list ${podName} once, with the peer URL ${peerUrl}`;
  }
  if (mode === "Join") {
    return initialCluster.length > 1 ? undefined : "a Join permit must list the running members in initialCluster";
  }
  if (mode === "Adopt") return undefined;
  return initialCluster.length === 1
    ? undefined
    : `a ${mode} permit is for one member, but its initialCluster lists ${String(initialCluster.length)}; ` +
        "the other members join later";
}

function misfit(permit: Permit, taker: PermitTaker, contents: VolumeContents): string | undefined {
  if (isPrepared(taker, contents)) return permit.mode === "Restore" ? undefined : restoredData(permit);
  const verdict = judgeVolume(taker, contents);
  if (verdict.kind === "serve") return usedUp(permit, verdict.owner);
  if (permit.mode === "Adopt") return adoptionMisfit(permit, adoptableOwner(taker, contents));
  if (verdict.kind === "wait" && verdict.volume === "Foreign") return verdict.message;
  const owner = contents.owner.kind === "present" ? contents.owner.content : undefined;
  if (owner?.state === "started" && isSamePermit(permit, owner.permit)) {
    return `the permit has been used: it started member ${hexId(owner.member.selfId)}, whose WAL is lost`;
  }
  const before = owner?.state === "started" ? owner.member : owner?.before;
  if (before) return lostMisfit(permit, before);
  if (permit.mode === "New" && isRestored(taker, contents)) return restoredData(permit);
  if (permit.mode === "Restore" && !isRestored(taker, contents)) {
    return (
      "the volume holds no restored data (restored.json next to a member directory with a WAL), which a " +
      "Restore permit requires"
    );
  }
  return undefined;
}

function adoptionMisfit(permit: AdoptPermit, owner: OwnerFile | undefined): string | undefined {
  if (!owner) return "the volume does not belong to a member of another EtcdCluster, which an Adopt permit requires";
  const { clusterUid } = owner.permit;
  if (clusterUid !== permit.formerClusterUid) {
    return `the volume belongs to cluster ${clusterUid}, but the permit is for a volume of cluster ${permit.formerClusterUid}`;
  }
  const member = memberOf(owner);
  if (isSameMember(member, permittedMember(permit))) return undefined;
  return `the volume belongs to ${memberText(member)}, but the permit is for ${memberText(permittedMember(permit))}`;
}

function memberText({ selfId, clusterId }: MemberIdentity): string {
  return `member ${hexId(selfId)} of cluster ${hexId(clusterId)}`;
}

function restoredData({ mode }: Permit): string {
  return `the volume holds restored data, which a ${mode} permit would discard: issue a Restore permit`;
}

function usedUp(permit: Permit, owner: StartedOwner): string {
  const member = `member ${hexId(owner.member.selfId)}`;
  return isSamePermit(permit, owner.permit)
    ? `the permit has been used: it started ${member}`
    : `the volume holds ${member}, which needs no permit`;
}

/** Somebody ran here: only a member with a new id, joining that one's cluster, may take the volume. */
function lostMisfit(permit: Permit, before: MemberIdentity): string | undefined {
  const member = `${memberText(before)} ran here and its WAL is lost`;
  if (permit.mode !== "Join") {
    return `${member}: a ${permit.mode} permit would create a second cluster; issue a Join permit`;
  }
  if (permit.memberId === before.selfId) {
    return `${member}: it must not rejoin without its WAL; issue a Join permit for a new member ID`;
  }
  if (permit.etcdClusterId !== before.clusterId) {
    return `${member}: the permit is for another cluster, ${hexId(permit.etcdClusterId)}`;
  }
  return undefined;
}
