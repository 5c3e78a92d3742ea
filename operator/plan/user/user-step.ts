import { findCondition } from "../../types/condition.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import type { AccountChange, UserAccount } from "../../types/user/user-account.ts";
import { USER_ROLE_PREFIX, userName } from "../../types/user/user-names.ts";
import type { UserReason } from "../../types/user/user-reason.ts";
import { accountChanges, type DesiredAccount } from "./account-changes.ts";

/** Everything that a decision about an EtcdUser rests on. */
export interface UserObservation {
  readonly user: EtcdUser;
  /** The one that it names, if there is one. */
  readonly cluster: EtcdCluster | undefined;
  /** Whether the name is the operator's or its members', who let in at their peer ports whoever has a certificate with it. */
  readonly isReserved: boolean;
  /** Another EtcdUser that has the same user, and had it first. */
  readonly conflictingUser: string | undefined;
  readonly desired: DesiredAccount;
  /** What etcd has. AsWanted: it was so a short while ago, and nothing has changed since that we know of. */
  readonly account: UserAccount | "AsWanted" | { readonly problem: string };
  /** Whether its Secret is there, with a good certificate. */
  readonly hasSecret: boolean;
}

/** The next action for an EtcdUser. Every step is safe to repeat. */
export type UserStep =
  /** Nothing can be done until something else has happened. */
  | { readonly kind: "Wait"; readonly reason: UserReason; readonly message: string }
  /** It cannot be seen whether all is still well: what the status says stays. */
  | { readonly kind: "Requeue" }
  /** Write into the status which user it is, before there is one: from then on it is known to be ours. */
  | { readonly kind: "RecordTarget" }
  /** `isRepair`: it was as wanted, and somebody else has changed it. */
  | { readonly kind: "Change"; readonly changes: readonly AccountChange[]; readonly isRepair: boolean }
  /** `isSettled`: nothing else is to be done. */
  | { readonly kind: "WriteSecret"; readonly isSettled: boolean }
  /** All else is as wanted: see to it that etcd has the password of the Secret. */
  | { readonly kind: "SetPassword" }
  | { readonly kind: "None" };

/** Chooses the next step for an EtcdUser: check its preconditions, update the etcd account, then write the Secret. */
export function userStep(observation: UserObservation): UserStep {
  return refusal(observation) ?? accountStep(observation) ?? secretStep(observation);
}

function secretStep({ user, account, hasSecret }: UserObservation): UserStep {
  const hasPassword = user.spec.login === "Password";
  if (!hasSecret) return { kind: "WriteSecret", isSettled: !hasPassword };
  return { kind: hasPassword && account !== "AsWanted" ? "SetPassword" : "None" };
}

/** Whether the user in etcd was made for this EtcdUser, in this cluster. */
export function isUserRecorded({ status }: EtcdUser, cluster: EtcdCluster): boolean {
  return status?.user !== undefined && status.clusterUID === cluster.metadata.uid;
}

function refusal({ user, cluster, isReserved, conflictingUser }: UserObservation): UserStep | undefined {
  const name = userName(user);
  const { name: clusterName } = user.spec.clusterRef;
  if (isReserved)
    return wait(
      "NameReserved",
      `the name ${name} is reserved for the operator or the members: create an EtcdUser with another spec.name`,
    );
  if (!cluster) return wait("ClusterNotFound", `EtcdCluster ${clusterName} does not exist`);
  if (cluster.metadata.deletionTimestamp !== undefined)
    return wait("ClusterDeleted", `EtcdCluster ${clusterName} is being deleted`);
  // It goes on serving whom it knows.
  if (cluster.spec.paused)
    return wasReconciled(user) ? { kind: "Requeue" } : wait("ClusterPaused", `EtcdCluster ${clusterName} is paused`);
  if (cluster.spec.tls?.secrets) {
    const remedy = "create the user with etcdctl, and issue its certificate yourself";
    return wait(
      "NoAuthority",
      `EtcdCluster ${clusterName} uses spec.tls.secrets, so the operator cannot issue certificates: ${remedy}`,
    );
  }
  const currentMode = cluster.status?.tls?.mode;
  if (currentMode === undefined || currentMode === "Disabled") {
    // Before the operator has looked at a cluster for the first time nobody knows better.
    const isTlsPending = (cluster.spec.tls?.mode ?? currentMode ?? "Required") !== "Disabled";
    const remedy = isTlsPending
      ? "waiting for the members to enable TLS"
      : `set spec.tls.mode to Required in EtcdCluster ${clusterName}`;
    return wait("TlsRequired", `users authenticate with certificates, but not all members accept TLS: ${remedy}`);
  }
  if (conflictingUser === undefined) return undefined;
  return wait(
    "NameTaken",
    `EtcdUser ${conflictingUser} already manages the user ${name}: create an EtcdUser with another spec.name`,
  );
}

function accountStep({ user, cluster, desired, account, hasSecret }: UserObservation): UserStep | undefined {
  if (account === "AsWanted" || !cluster) return undefined;
  const wasReady = wasReconciled(user);
  if ("problem" in account) {
    // It takes no member to sign a certificate, and a cluster may sleep for longer than one lasts.
    if (!hasSecret && wasReady && isUserRecorded(user, cluster)) return { kind: "WriteSecret", isSettled: false };
    return wasReady ? { kind: "Requeue" } : wait("ClusterUnavailable", account.problem);
  }
  const name = userName(user);
  if (!isUserRecorded(user, cluster)) {
    // A cluster that was restored has the users of before, who have the operator's roles, perhaps of an EtcdUser of another name.
    const isUnmanaged = account.roles?.some((role) => role.startsWith(USER_ROLE_PREFIX)) === false;
    if (!isUnmanaged) return { kind: "RecordTarget" };
    const remedy = `delete it if it is unused (etcdctl user delete '${name}'), or create an EtcdUser with another spec.name`;
    return wait("UserExists", `user ${name} already exists in etcd and was not created by an EtcdUser: ${remedy}`);
  }
  const changes = accountChanges(desired, account);
  if (changes.length > 0 && wasReady && user.spec.drift === "Report") {
    const message = `user ${name} or its role was changed in etcd: revert the change, or set spec.drift to Repair`;
    return hasSecret ? wait("Drifted", message) : { kind: "WriteSecret", isSettled: false };
  }
  // A further role may not be there for long, and certificates have to be renewed all the same.
  const isUsable = changes.every((change) => change.kind === "GiveRole" && change.role !== desired.roles[0]);
  if (!hasSecret && isUsable && changes.length > 0) return { kind: "WriteSecret", isSettled: false };
  return changes.length > 0 ? { kind: "Change", changes, isRepair: wasReady } : undefined;
}

/** Whether all was as the spec of now says, until somebody else changed it. */
function wasReconciled({ metadata, status }: EtcdUser): boolean {
  const ready = findCondition(status?.conditions, "Ready");
  return (ready?.status === "True" || ready?.reason === "Drifted") && ready.observedGeneration === metadata.generation;
}

function wait(reason: UserReason, message: string): UserStep {
  return { kind: "Wait", reason, message };
}
