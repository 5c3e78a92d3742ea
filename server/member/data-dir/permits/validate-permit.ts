import { hexId } from "../../../lib/base/ids.ts";
import type { MemberIdentity } from "../bootstrap/bootstrap.ts";
import type { OwnerFile, StartedOwner } from "./owner-file.ts";
import { isSamePermit, type AdoptPermit, type Permit } from "./permit.ts";
import { isSameMember, ownerMember, permittedMember } from "./permitted-member.ts";
import {
  adoptableOwner,
  hasPreparedRestore,
  isRestored,
  decideVolumeAction,
  type Pod,
  type VolumeContents,
} from "./volume-verdict.ts";

/**
 * The maximum difference between a permit's issue time and the pod's clock. An empty volume has no record of permits
 * that were used on it, so this limit keeps a saved permit from being replayed later.
 */
const MAX_CLOCK_DIFFERENCE_MS = 15 * 60 * 1000;

/** The pod that a permit is offered to. */
export interface PermitRecipient extends Pod {
  /** The pod's peer URL, which its entry in the permit's initial cluster must match. */
  readonly peerUrl: string;
}

/**
 * Validates a permit, which is the operator's single-use permission for a pod to start a member on its volume. The
 * permit must be recent, and must match the pod, the volume's `owner.json` and the data on the volume. Its signature
 * must already be verified. Returns the reason for rejecting the permit, or undefined if the permit is valid.
 */
export function validatePermit(
  permit: Permit,
  recipient: PermitRecipient,
  contents: VolumeContents,
  nowMs: number,
): string | undefined {
  return (
    validatePod(permit, recipient) ??
    validateInitialCluster(permit, recipient) ??
    validateVolume(permit, recipient, contents) ??
    validateIssueTime(permit, nowMs)
  );
}

function validateIssueTime({ issuedAt }: Permit, nowMs: number): string | undefined {
  if (Math.abs(Date.parse(issuedAt) - nowMs) <= MAX_CLOCK_DIFFERENCE_MS) return undefined;
  return (
    `the permit was issued at ${issuedAt}, but the time here is ${new Date(nowMs).toISOString()}, and a ` +
    "permit is valid for 15 minutes; issue a new one, or synchronize the clocks"
  );
}

function validatePod(permit: Permit, recipient: PermitRecipient): string | undefined {
  if (permit.clusterUid !== recipient.clusterUid) {
    return `the permit is for cluster ${permit.clusterUid}, but this pod belongs to ${recipient.clusterUid}`;
  }
  if (permit.podName !== recipient.podName)
    return `the permit is for pod ${permit.podName}, but this is pod ${recipient.podName}`;
  if (permit.podUid !== recipient.podUid) {
    return `the permit is for the pod with UID ${permit.podUid}, but pod ${recipient.podName} has UID ${recipient.podUid}`;
  }
  return undefined;
}

function validateInitialCluster(permit: Permit, { clusterUid, podName, peerUrl }: PermitRecipient): string | undefined {
  const { mode, token, initialCluster } = permit;
  if (token !== clusterUid) return `the permit's token is ${token}: it must be the cluster's UID ${clusterUid}`;
  const ownEntries = initialCluster.filter(({ name }) => name === podName);
  // A member that joins an etcd with peer TLS has an https URL, because etcd chooses TLS by the scheme.
  const allowedUrls = mode === "Join" ? [peerUrl, peerUrl.replace(/^http:/, "https:")] : [peerUrl];
  if (ownEntries.length !== 1 || !allowedUrls.includes(ownEntries[0]?.peerUrls.join(",") ?? "")) {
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

function validateVolume(permit: Permit, recipient: PermitRecipient, contents: VolumeContents): string | undefined {
  if (hasPreparedRestore(recipient, contents))
    return permit.mode === "Restore" ? undefined : restoredDataMessage(permit);
  const verdict = decideVolumeAction(recipient, contents);
  if (verdict.kind === "serve") return alreadyStartedMessage(permit, verdict.owner);
  if (permit.mode === "Adopt") return validateAdoption(permit, adoptableOwner(recipient, contents));
  if (verdict.kind === "wait" && verdict.volume === "Foreign") return verdict.message;
  const owner = contents.owner.kind === "present" ? contents.owner.content : undefined;
  if (owner?.state === "started" && isSamePermit(permit, owner.permit)) {
    return `the permit has been used: it started member ${hexId(owner.member.selfId)}, whose WAL is lost`;
  }
  const previousMember = owner?.state === "started" ? owner.member : owner?.before;
  if (previousMember) return validateReplacement(permit, previousMember);
  if (permit.mode === "New" && isRestored(recipient, contents)) return restoredDataMessage(permit);
  if (permit.mode === "Restore" && !isRestored(recipient, contents)) {
    return (
      "the volume holds no restored data (restored.json next to a member directory with a WAL), which a " +
      "Restore permit requires"
    );
  }
  return undefined;
}

function validateAdoption(permit: AdoptPermit, owner: OwnerFile | undefined): string | undefined {
  if (!owner) return "the volume does not belong to a member of another EtcdCluster, which an Adopt permit requires";
  const { clusterUid } = owner.permit;
  if (clusterUid !== permit.formerClusterUid) {
    return `the volume belongs to cluster ${clusterUid}, but the permit is for a volume of cluster ${permit.formerClusterUid}`;
  }
  const member = ownerMember(owner);
  if (isSameMember(member, permittedMember(permit))) return undefined;
  return `the volume belongs to ${describeMember(member)}, but the permit is for ${describeMember(permittedMember(permit))}`;
}

function describeMember({ selfId, clusterId }: MemberIdentity): string {
  return `member ${hexId(selfId)} of cluster ${hexId(clusterId)}`;
}

function restoredDataMessage({ mode }: Permit): string {
  return `the volume holds restored data, which a ${mode} permit would discard: issue a Restore permit`;
}

function alreadyStartedMessage(permit: Permit, owner: StartedOwner): string {
  const member = `member ${hexId(owner.member.selfId)}`;
  return isSamePermit(permit, owner.permit)
    ? `the permit has been used: it started ${member}`
    : `the volume holds ${member}, which needs no permit`;
}

/**
 * Validates a permit for a volume whose member has lost its WAL. Only a member with a new ID that joins the same
 * cluster may use the volume.
 */
function validateReplacement(permit: Permit, previousMember: MemberIdentity): string | undefined {
  const member = `${describeMember(previousMember)} ran here and its WAL is lost`;
  if (permit.mode !== "Join") {
    return `${member}: a ${permit.mode} permit would create a second cluster; issue a Join permit`;
  }
  if (permit.memberId === previousMember.selfId) {
    return `${member}: it must not rejoin without its WAL; issue a Join permit for a new member ID`;
  }
  if (permit.etcdClusterId !== previousMember.clusterId) {
    return `${member}: the permit is for another cluster, ${hexId(permit.etcdClusterId)}`;
  }
  return undefined;
}
