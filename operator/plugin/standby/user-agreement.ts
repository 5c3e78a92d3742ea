import { userKind } from "../../kube/kvorum-kinds.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { findCondition } from "../../types/condition.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import { matchesSpec } from "../../types/user/matches-spec.ts";
import type { Session } from "../session.ts";
import { ignoreForbidden } from "../status/stale-status.ts";

type Agreement = "Agrees" | "Differs" | "Unknown";

/**
 * Says in sentences where a standby's EtcdUsers and its `spec.auth` differ from its data. It reports the operator's last
 * comparison, because a standby without its primary cannot read users. An agreement would say nothing about the primary.
 */
export async function userAgreement(session: Session, cluster: EtcdCluster): Promise<readonly string[]> {
  const users = await session.list(userKind).catch(ignoreForbidden);
  const own = users?.filter(
    ({ metadata, spec }) => spec.clusterRef.name === cluster.metadata.name && metadata.deletionTimestamp === undefined,
  );
  const sentences = own
    ? describeUsers(own)
    : ["It is unknown whether the EtcdUsers agree with the standby's data, because you may not list them."];
  return [...sentences, ...describeAuth(cluster)];
}

function describeUsers(users: readonly EtcdUser[]): readonly string[] {
  if (users.length === 0) return ["The standby has no EtcdUsers."];
  const groups = Map.groupBy(users, agreementOf);
  const list = (agreement: Agreement, text: string): readonly string[] => {
    const names = groups.get(agreement)?.map(({ metadata }) => metadata.name);
    return names ? [`${text}: ${names.join(", ")}.`] : [];
  };
  return [
    ...list("Differs", "These EtcdUsers differ from the standby's data"),
    ...list("Unknown", "It is unknown whether these EtcdUsers agree with the standby's data"),
  ];
}

function agreementOf({ metadata, status }: EtcdUser): Agreement {
  const ready = findCondition(status?.conditions, "Ready");
  if (!ready || ready.observedGeneration !== metadata.generation) return "Unknown";
  if (matchesSpec(ready)) return "Agrees";
  return ready.reason === "DiffersFromPrimary" || ready.reason === "UserExists" ? "Differs" : "Unknown";
}

function describeAuth({ spec, status }: EtcdCluster): readonly string[] {
  const [desired, actual] = [spec.auth?.enabled, status?.auth?.enabled];
  if (desired === undefined || desired === actual) return [];
  const setting = `spec.auth.enabled is ${String(desired)}`;
  return actual === undefined
    ? [`${setting}, and it is unknown whether the standby's data agrees.`]
    : [`${setting}, but authentication is ${actual ? "on" : "off"} in the standby's data.`];
}
