import { newPassword } from "../../etcd/password.ts";
import { keyOf } from "../../kube/object-key.ts";
import type { RestoredUsers, UserLimit } from "../../plan/user/user-corrections.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import { deletedUsers } from "../../types/user/deleted-users.ts";
import type { Revocations } from "../../types/user/revocations.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { declaredUsers } from "./declared-users.ts";
import { findOriginal } from "./find-original.ts";
import { currentRevocations } from "./stored-revocations.ts";
import { BY_CLUSTER_OF_USER } from "./user-indexes.ts";
import { desiredAccount } from "./user-observation.ts";

type Limits = Pick<RestoredUsers, "limits" | "deleted">;

/**
 * Observes what another cluster has revoked of the `stored` users in restored data: the old primary of a failover, or the
 * original of a copy.
 */
export async function userLimits(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  stored: readonly string[],
): Promise<Limits> {
  const original = findOriginal(dependencies, cluster);
  if (!original) return failoverLimits(await currentRevocations(dependencies, cluster), stored);
  const { limits, deleted } = await originalLimits(dependencies, original, stored);
  if (original.metadata.namespace === cluster.metadata.namespace) return { limits, deleted };
  return { limits: new Map(limits?.entries().map(([name, limit]) => [name, withRandomPassword(limit)])), deleted };
}

/** A copy's members see each password that the operator sets or compares, and their owner may not read those Secrets. */
function withRandomPassword({ account, password }: UserLimit): UserLimit {
  return { account, password: password && newPassword() };
}

function failoverLimits(revocations: Revocations | undefined, stored: readonly string[]): Limits {
  if (!revocations) return { limits: undefined, deleted: new Set() };
  const limits = revocations.users.map(({ name, access, password }): [string, UserLimit] => [
    name,
    { account: access && desiredAccount(access.etcdUser, access), password },
  ]);
  return { limits: new Map(limits), deleted: new Set(revocations.deleted ?? stored) };
}

/** The original's EtcdUsers decide. The record of its last failover decides about their stale parts. */
async function originalLimits(
  dependencies: ControllerDependencies,
  original: EtcdCluster,
  stored: readonly string[],
): Promise<Limits> {
  const record = followsPartner(original) ? undefined : await currentRevocations(dependencies, original);
  const failover = failoverLimits(record, stored);
  const users = dependencies.informers.users.byIndex(BY_CLUSTER_OF_USER, keyOf(original));
  const recorded = deletedUsers(original, users);
  const deleted = failover.deleted.union(recorded);
  const limits = new Map(failover.limits?.entries().filter(([name]) => !recorded.has(name)));
  for (const [name, { desired, hasPassword, password }] of declaredUsers(dependencies, original)) {
    if (!desired && deleted.has(name)) continue;
    const earlier = limits.get(name);
    // A user that was created again for certificates must not keep the password of its predecessor.
    const replacement = !hasPassword && deleted.has(name) ? newPassword() : undefined;
    limits.set(name, { account: desired ?? earlier?.account, password: password ?? replacement ?? earlier?.password });
  }
  return { limits, deleted };
}
