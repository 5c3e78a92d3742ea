import { newClusterIdentity, type MemberIdentity } from "../bootstrap/bootstrap.ts";
import type { OwnerFile } from "./owner-file.ts";
import type { Permit } from "./permit.ts";

/**
 * Returns the member and cluster IDs that a permit assigns to a pod. A permit is the operator's single-use permission
 * for the pod to start a member. The IDs depend only on the permit, so a permit cannot start any other member.
 */
export function permittedMember(permit: Permit): MemberIdentity {
  if (permit.mode === "Join" || permit.mode === "Adopt")
    return { selfId: permit.memberId, clusterId: permit.etcdClusterId };
  const { podName, token, initialCluster } = permit;
  const { selfId, clusterId } = newClusterIdentity({ selfName: podName, token, members: initialCluster });
  return { selfId, clusterId };
}

/** Checks whether two identities have the same member ID and cluster ID. */
export function isSameMember(a: MemberIdentity, b: MemberIdentity): boolean {
  return a.selfId === b.selfId && a.clusterId === b.clusterId;
}

/** Returns the IDs of the member that a volume's `owner.json` refers to. */
export function ownerMember(owner: OwnerFile): MemberIdentity {
  return owner.state === "started" ? owner.member : permittedMember(owner.permit);
}
