import { findCondition, isTrue } from "#/operator/types/condition.ts";
import { incarnationOf } from "#/operator/types/cluster/incarnation.ts";
import type { EtcdCluster } from "#/operator/types/cluster/etcd-cluster.ts";
import { ordinalOfPeerUrl } from "#/operator/types/names.ts";
import type { Simulation } from "./simulation.ts";
import { InvariantViolation } from "./simulated-raft.ts";
import { NAMESPACE } from "./stored-objects.ts";

/**
 * Checks three rules for each cluster:
 * - The operator never requests a second learner while one is still joining.
 * - At most one ordinal has a learner or a voter that is down, unless the test disturbs the cluster.
 * - A cluster of three or more voters keeps its quorum, unless a member of an etcd that is being taken over is down.
 *
 * A cluster that is being hibernated, resumed, deleted, restored or adopted is exempt, because all its pods stop at
 * once. So is a cluster whose quorum the test has broken on purpose.
 */
export function checkMembershipInvariants({
  objects,
  members,
  disturb,
  lostIncarnation,
  hasDisasters,
}: Simulation): void {
  if (hasDisasters) return;
  for (const object of objects.list("clusters")) {
    const cluster = object as unknown as EtcdCluster;
    const { metadata, spec, status } = cluster;
    const raft = members.rafts.get(incarnationOf(cluster));
    const allPodsMayBeDown =
      spec.replicas === 0 ||
      isTrue(status?.conditions, "Hibernated") ||
      metadata.deletionTimestamp !== undefined ||
      status?.seeding?.request !== undefined ||
      // A replaced site stops itself.
      findCondition(status?.conditions, "Ready")?.reason === "PartnerIsPrimary" ||
      // Adopted members start in any order.
      (spec.bootstrap?.adopt !== undefined && status?.clusterID === undefined) ||
      ["Hibernate", "Resume", "Delete"].includes(status?.operation?.type ?? "");
    if (!raft || allPodsMayBeDown || incarnationOf(cluster) === lostIncarnation) continue;
    // The voters are the partner's, and its own turn checks them.
    if (status?.partner && status.partner.role !== "Primary") continue;
    const aliveMemberIds = new Set([...members.processes.values()].map(({ disk }) => disk.memberId));
    for (const { id } of members.source.values()) aliveMemberIds.add(id);
    const isSourceDown = [...members.source.values()].some(({ isUp }) => !isUp);
    const changingMembers = raft.members.filter(
      ({ id, isLearner, isStandby }) => !isStandby && (isLearner || !aliveMemberIds.has(id)),
    );
    const ordinals = new Set(
      changingMembers.map(({ peerUrl }) => ordinalOfPeerUrl({ ...metadata, namespace: NAMESPACE }, peerUrl)),
    );
    if (raft.secondLearnerRequests > 0)
      throw new InvariantViolation("a second learner was requested while one is still joining");
    if (ordinals.size > 1 && !disturb)
      throw new InvariantViolation(`two changes are in flight, at ${[...ordinals].join(" and ")}`);
    if (!raft.isQuorate && raft.voters.length > 2 && !isSourceDown && !raft.isSwitching)
      throw new InvariantViolation("the quorum is lost although the test did not break it");
  }
}
