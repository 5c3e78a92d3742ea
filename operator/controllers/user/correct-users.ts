import { changeAccount, listUsers, readAccount, readRoles } from "../../etcd/accounts.ts";
import type { MemberClient } from "../../etcd/endpoint-clients.ts";
import { isTransient, succeeded, type EtcdResult } from "../../etcd/etcd-failure.ts";
import { ensurePassword, isNoPasswordUser } from "../../etcd/password.ts";
import { accountChanges } from "../../plan/user/account-changes.ts";
import { narrowAccount } from "../../plan/user/narrow-account.ts";
import { userCorrections, type UserCorrection } from "../../plan/user/user-corrections.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { declaredUsers } from "./declared-users.ts";
import { userLimits } from "./user-limits.ts";

/** How many users are corrected at once. Their requests then share the member's syncs. */
const MAX_CONCURRENT_USERS = 16;
/** The member hashes each password. With a CPU limit, more hashes at once would only miss their deadlines together. */
const MAX_CONCURRENT_PASSWORDS = 2;

/** The member with the restored data. */
export interface RestoredMember {
  readonly client: MemberClient;
  /** Whether it has yet to admit its clients, so that none of them sees a user disappear for a moment. */
  readonly holdsClients: boolean;
  readonly removesUsers: boolean;
}

/** Corrects the users of restored data, and returns the names of those that have lost their access. */
export async function correctUsers(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  member: RestoredMember,
): Promise<EtcdResult<readonly string[]>> {
  const { client, removesUsers } = member;
  const names = await listUsers(client);
  if (!names.ok) return names;
  const stored = await inBatches(names.value, (name) => readRoles(client, name));
  if (!stored.ok) return stored;
  const corrections = userCorrections({
    stored: new Map(names.value.map((name, index) => [name, stored.value[index] ?? []])),
    declared: declaredUsers(dependencies, cluster),
    ...(await userLimits(dependencies, cluster, names.value)),
    removesUsers,
  });
  // The deletions come first, because the role of a deleted user may now be another one's.
  const deletions = corrections.filter(({ kind }) => kind === "Delete");
  const deleted = await inBatches(deletions, (correction) => deleteAccount(client, correction));
  if (!deleted.ok) return deleted;
  const changes = corrections.filter((correction) => correction.kind !== "Delete");
  const change = async (correction: (typeof changes)[number]): Promise<EtcdResult<string | undefined>> => {
    const result = await changeUser(member, correction);
    if (result.ok) return succeeded(undefined);
    return isTransient(result.failure) ? result : deleteAccount(client, correction);
  };
  const plain = await inBatches(
    changes.filter(({ hasPassword }) => !hasPassword),
    change,
  );
  if (!plain.ok) return plain;
  const hashed = await inBatches(
    changes.filter(({ hasPassword }) => hasPassword),
    change,
    MAX_CONCURRENT_PASSWORDS,
  );
  if (!hashed.ok) return hashed;
  return succeeded([...deleted.value, ...plain.value, ...hashed.value].filter((name) => name !== undefined));
}

async function changeUser(
  { client, holdsClients }: RestoredMember,
  correction: Exclude<UserCorrection, { readonly kind: "Delete" }>,
): Promise<EtcdResult<unknown>> {
  const { kind, user, account, hasPassword, password } = correction;
  // No request shows whether a user has a password, and an earlier user of this name may have had one.
  if (kind === "Apply" && holdsClients && (!hasPassword || password !== undefined)) {
    const deleted = await changeAccount(client, correction, [{ kind: "DeleteUser" }]);
    if (!deleted.ok) return deleted;
  }
  const current = await readAccount(client, correction);
  if (!current.ok) return current;
  const desired = account && (kind === "Apply" ? account : narrowAccount(current.value, account));
  const changed = await changeAccount(client, correction, desired ? accountChanges(desired, current.value) : []);
  // A new user has got its password.
  if (!changed.ok || password === undefined || !current.value.roles) return changed;
  const ensured = await ensurePassword(client, user, password);
  // A user that cannot log in with a password has none to revoke.
  return kind === "Narrow" && !ensured.ok && isNoPasswordUser(ensured.failure) ? changed : ensured;
}

async function deleteAccount(client: MemberClient, names: UserCorrection): Promise<EtcdResult<string>> {
  const deleted = await changeAccount(client, names, [{ kind: "DeleteUser" }, { kind: "DeleteRole" }]);
  return deleted.ok ? succeeded(names.user) : deleted;
}

/** Stops after the first batch with a failure. */
async function inBatches<Item, Value>(
  items: readonly Item[],
  request: (item: Item) => Promise<EtcdResult<Value>>,
  size = MAX_CONCURRENT_USERS,
): Promise<EtcdResult<readonly Value[]>> {
  const values: Value[] = [];
  for (let start = 0; start < items.length; start += size) {
    for (const result of await Promise.all(items.slice(start, start + size).map(request))) {
      if (!result.ok) return result;
      values.push(result.value);
    }
  }
  return succeeded(values);
}
