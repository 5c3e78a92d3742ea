import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { MemberStatus } from "../../types/cluster/etcd-cluster-status.ts";
import { findCondition } from "../../types/condition.ts";
import { relativeTime } from "../output.ts";
import type { Session } from "../session.ts";
import { userAgreement } from "./user-agreement.ts";

/** Returns the lines that a person reads before a failover: each member's data, what may be lost, and the users. */
export async function failoverWarning(
  session: Session,
  cluster: EtcdCluster,
  store: string | undefined,
): Promise<readonly string[]> {
  const { members = [], partner, conditions } = cluster.status ?? {};
  const age =
    partner?.lastSyncTime === undefined ? "at an unknown time" : relativeTime(partner.lastSyncTime, Date.now());
  const silent = members.filter(({ phase }) => phase !== "Running").map(({ name }) => name);
  const possible = findCondition(conditions, "FailoverPossible");
  const missing = partner?.missingUsers;
  const fate =
    store === undefined ? "keeps their volumes" : `backs their volumes up to ${store}, and then replaces them`;
  return [
    ...members.map((member) => `  ${describeMember(member)}`),
    ...(silent.length > 0 ? [`The operator cannot compare ${silent.join(", ")}, so it ${fate}.`] : []),
    `The standby was last level with the primary ${age}. Writes that were acknowledged since then may be lost.`,
    ...(await userAgreement(session, cluster)),
    ...(missing
      ? [
          `${cluster.metadata.name} has no Secret for these users until you create their EtcdUsers: ${missing.join(", ")}.`,
        ]
      : []),
    ...(possible ? [`FailoverPossible is ${possible.status}: ${possible.message}.`] : []),
  ];
}

function describeMember({ name, phase, revision, survivor, message }: MemberStatus): string {
  if (phase === "Running") return survivor?.message ?? `${name} has revision ${String(revision ?? "unknown")}`;
  const last = revision === undefined ? "" : `; it was last seen with revision ${String(revision)}`;
  return `${message ?? `${name} is not running`}${last}`;
}
