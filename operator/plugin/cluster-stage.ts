import { CLUSTER_REASONS, type ClusterReason } from "../types/cluster/condition-reason.ts";
import type { EtcdCluster } from "../types/cluster/etcd-cluster.ts";
import { memberProgressText } from "../types/cluster/member-progress.ts";
import { findCondition } from "../types/condition.ts";
import type { Stage } from "./progress-printer.ts";
import { memberProblems } from "./status/recorded-problems.ts";

const SEEDING_PHASES = {
  Stop: "stopping the members",
  Preserve: "backing up the volumes",
  Prepare: "writing the data to a volume",
  Permit: "starting the first member",
  Serve: "starting the first member",
  Retire: "retiring the old volumes",
  Lost: "keeping the old volumes",
  RollBack: "bringing the previous data back",
} as const;

/** The phases for which the operator records no operation. */
const REASON_PHASES: Readonly<Partial<Record<ClusterReason, string>>> = {
  Recovering: "preparing the recovery",
  JoiningPartner: "joining the primary",
  SwitchingOver: "swapping the roles",
  ExpandingVolumes: "expanding the volumes",
  UpgradeWaiting: CLUSTER_REASONS.UpgradeWaiting,
};

/** Describes how far the operator has got with a change to a cluster. */
export function clusterStage(cluster: EtcdCluster): Stage {
  return { phase: phaseOf(cluster), detail: joinDetail(cluster), obstacle: clusterObstacle(cluster) };
}

/** Describes the long work of a member, or else how many are ready. Returns undefined before the first one serves. */
export function joinDetail({ spec, status = {} }: EtcdCluster): string | undefined {
  const { members = [], readyReplicas = 0, seeding, quorumLostAt } = status;
  const [work] = members.flatMap(({ name, progress }) => (progress ? [memberProgressText(name, progress)] : []));
  if (work !== undefined || seeding || quorumLostAt !== undefined) return work;
  return `${String(readyReplicas)} of ${String(spec.replicas)} members are ready`;
}

/** Describes what keeps the operator from continuing. A recovery expects the members that have caused the outage. */
export function clusterObstacle(cluster: EtcdCluster): string | undefined {
  const { conditions, quorumLostAt, seeding } = cluster.status ?? {};
  const ready = findCondition(conditions, "Ready");
  if (ready?.status !== "True" && findCondition(conditions, "Progressing")?.status === "False") return ready?.message;
  return quorumLostAt !== undefined && !seeding ? undefined : memberProblems({ cluster })[0]?.message;
}

function phaseOf({ status: { seeding, operation, conditions } = {} }: EtcdCluster): string | undefined {
  if (seeding) return SEEDING_PHASES[seeding.phase];
  const byReason = REASON_PHASES[findCondition(conditions, "Ready")?.reason as ClusterReason];
  if (byReason !== undefined || !operation) return byReason;
  return {
    Bootstrap: SEEDING_PHASES.Permit,
    ScaleUp: "adding members",
    ScaleDown: "removing members",
    Replace: `replacing ${operation.target}`,
    Renew: `giving ${operation.target} a new volume`,
    Rollout: `restarting ${operation.target}`,
    Hibernate: SEEDING_PHASES.Stop,
    Resume: "starting the members",
    Delete: "deleting the cluster",
  }[operation.type];
}
