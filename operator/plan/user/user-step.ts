import { findCondition, isTrue } from "../../types/condition.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import type { AccountChange, UserAccount } from "../../types/user/user-account.ts";
import { USER_ROLE_PREFIX, userName } from "../../types/user/user-names.ts";
import { matchesSpec } from "../../types/user/matches-spec.ts";
import type { UserReason } from "../../types/user/user-reason.ts";
import { accountChanges, type DesiredAccount } from "./account-changes.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import { unenforced, type Unenforced } from "./enforcement.ts";
import { exceeds } from "./narrow-account.ts";
import { withinLimit, type RightsLimit } from "./rights-limit.ts";
import { reportDifference } from "./user-difference.ts";

/** The observed state of an EtcdUser, and the only input of `userStep`. */
export interface UserObservation {
  readonly user: EtcdUser;
  /** The EtcdCluster that the user refers to, if it exists. */
  readonly cluster: EtcdCluster | undefined;
  /**
   * Whether the name is reserved for the operator or the members. The peer ports accept any certificate with such a
   * name.
   */
  readonly isReserved: boolean;
  /** The name of another EtcdUser that claimed the same etcd user first. */
  readonly conflictingUser: string | undefined;
  readonly desired: DesiredAccount;
  readonly limit?: RightsLimit;
  /** Whether a new certificate for the user might open a peer port. */
  readonly opensPeerPort?: boolean;
  /**
   * The etcd user and its role, or the reason why they cannot be read. AsWanted means that they recently matched the
   * spec, and no change has been observed since.
   */
  readonly account: UserAccount | "AsWanted" | { readonly problem: string };
  /** The state of the user's Secret. To write one that is Unissued gives its holder access for the first time. */
  readonly secret: "Current" | "Outdated" | "Unissued";
}

/** The next action for an EtcdUser. Every step is safe to repeat. */
export type UserStep =
  /** Report the reason, and wait for it to be resolved. */
  | { readonly kind: "Wait"; readonly reason: UserReason; readonly message: string }
  /** The account cannot be checked at the moment. Keep the status and reconcile again later. */
  | { readonly kind: "Requeue" }
  /**
   * Record the user's name in the status before the user is created. This marks the user as managed by this EtcdUser.
   */
  | { readonly kind: "RecordTarget" }
  /** Record what the user of a shared certificate has in etcd. */
  | { readonly kind: "RecordGranted"; readonly granted: DesiredAccount }
  /** `isRepair` means that the account matched the spec until it was changed outside the operator. */
  | { readonly kind: "Change"; readonly changes: readonly AccountChange[]; readonly isRepair: boolean }
  /**
   * Write the user's Secret. `isLastStep` means that no other step remains. With `confirmsAuth`, a member must first
   * report that authentication is on, because the cluster's status may be outdated.
   */
  | { readonly kind: "WriteSecret"; readonly isLastStep: boolean; readonly confirmsAuth: boolean }
  /** The account matches the spec, but the members do not enforce it. */
  | ({ readonly kind: "ReportUnenforced" } & Unenforced)
  /** Set the password in etcd to the one in the Secret. Everything else matches the spec. */
  | { readonly kind: "SetPassword" }
  /** The same, but a password that differs is only reported. */
  | { readonly kind: "ComparePassword" }
  | { readonly kind: "None" };

/** Chooses the next step for an EtcdUser: check its preconditions, update the etcd account, then write the Secret. */
export function userStep(observation: UserObservation): UserStep {
  const { user } = observation;
  return (
    preconditionStep(observation) ??
    accountStep(observation) ??
    secretStep(observation, user.spec.login !== "Password") ??
    passwordStep(observation) ??
    enforcementStep(observation)
  );
}

/**
 * Plans to write the Secret if it needs that. A Secret that has been issued is always renewed, so that its application
 * keeps access. A new one must not allow more than the spec does.
 */
function secretStep(observation: UserObservation, isLastStep = false): UserStep | undefined {
  const { cluster, desired, account, secret, opensPeerPort } = observation;
  if (secret === "Current" || !cluster) return undefined;
  if (secret === "Unissued" && opensPeerPort) {
    const cause = `the user's certificate might open a peer port, which gives full control of EtcdCluster ${cluster.metadata.name}`;
    return wait(
      "OpensPeerPort",
      `${cause}: the Secret waits until the takeover has finished and the members have restarted`,
    );
  }
  if (secret === "Outdated" || cluster.spec.auth?.enabled === false)
    return { kind: "WriteSecret", isLastStep, confirmsAuth: false };
  const isExcessive = account !== "AsWanted" && !("problem" in account) && exceeds(account, desired);
  if (cluster.status?.auth?.enabled !== true || isExcessive) return undefined;
  // A hibernated cluster has no member to ask, and none through which authentication could have been turned off.
  return { kind: "WriteSecret", isLastStep, confirmsAuth: !isTrue(cluster.status.conditions, "Hibernated") };
}

function passwordStep({ user, cluster, account, secret }: UserObservation): UserStep | undefined {
  if (user.spec.login !== "Password" || account === "AsWanted" || secret !== "Current") return undefined;
  const isStandby = cluster !== undefined && followsPartner(cluster);
  return { kind: isStandby || user.status?.fromStandby?.password !== undefined ? "ComparePassword" : "SetPassword" };
}

function enforcementStep({ user, cluster, secret }: UserObservation): UserStep {
  const isAuthEnabled = cluster?.status?.auth?.enabled;
  const problem = cluster && unenforced(cluster, isAuthEnabled);
  if (!problem) return { kind: "None" };
  // The status lacks the answer for a moment after an upgrade. That says nothing against a user that is ready.
  const keepsStatus = isAuthEnabled === undefined && secret === "Current" && hasReason(user, "UserReady");
  return keepsStatus ? { kind: "Requeue" } : { kind: "ReportUnenforced", ...problem };
}

/** Checks whether the status records that this EtcdUser manages the etcd user in this cluster. It may not exist yet. */
export function isUserRecorded({ status }: EtcdUser, cluster: EtcdCluster): boolean {
  return status?.user !== undefined && status.clusterUID === cluster.metadata.uid;
}

function preconditionStep({ user, cluster, isReserved, conflictingUser }: UserObservation): UserStep | undefined {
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
  // A paused cluster keeps serving its existing users.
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
    // Until the cluster's first reconcile, its status has no TLS mode, so assume the default.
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

function accountStep(observation: UserObservation): UserStep | undefined {
  const { user, cluster, desired, account } = observation;
  if (account === "AsWanted" || !cluster) return undefined;
  const wasReady = wasReconciled(user);
  if ("problem" in account) {
    // A failover shows the last comparison, which a standby without its primary cannot repeat.
    const keepsSecret = observation.secret !== "Unissued" && hasReason(user, "NotAllowed");
    const wasChecked = wasReady || keepsSecret || hasReason(user, "DiffersFromPrimary", "Stale");
    // Signing a certificate needs no member, and a cluster may be hibernated for longer than a certificate is valid.
    if (!wasChecked) return wait("ClusterUnavailable", account.problem);
    return (isUserRecorded(user, cluster) ? secretStep(observation) : undefined) ?? { kind: "Requeue" };
  }
  const name = userName(user);
  if (!isUserRecorded(user, cluster)) {
    // A restored cluster has the snapshot's users. A user that has one of the operator's roles was created by an
    // EtcdUser, although that EtcdUser may have had a different name.
    const isUnmanaged = account.roles?.some((role) => role.startsWith(USER_ROLE_PREFIX)) === false;
    if (!isUnmanaged) return mayManage(observation, account) ? { kind: "RecordTarget" } : notAllowed(user);
    const remedy = `delete it if it is unused (etcdctl user delete '${name}'), or create an EtcdUser with another spec.name`;
    return wait("UserExists", `user ${name} already exists in etcd and was not created by an EtcdUser: ${remedy}`);
  }
  const changes = accountChanges(desired, account);
  if (changes.length > 0 && isOnlyCompared(observation)) {
    const { reason, message } = reportDifference(user, cluster, account.roles ? "Access" : "Missing");
    return secretStep(observation) ?? wait(reason, message);
  }
  const limited = limitStep(observation, account);
  if (limited) return limited;
  if (changes.length > 0 && wasReady && user.spec.drift === "Report") {
    const message = `user ${name} or its role was changed in etcd: revert the change, or set spec.drift to Repair`;
    return secretStep(observation) ?? wait("Drifted", message);
  }
  if (changes.length === 0) return undefined;
  // An additional role may be missing for a long time, and the certificate must still be renewed.
  const isUsable = changes.every((change) => change.kind === "GrantRole" && change.role !== desired.roles[0]);
  return (isUsable ? secretStep(observation) : undefined) ?? { kind: "Change", changes, isRepair: wasReady };
}

/** Checks whether the spec is never applied, because it is a standby's. */
function isOnlyCompared({ user, cluster }: UserObservation): boolean {
  return (cluster !== undefined && followsPartner(cluster)) || user.status?.fromStandby?.generation !== undefined;
}

/** A new EtcdUser beyond its limit changes nothing, so that a user from a backup keeps its access. */
function mayManage(observation: UserObservation, account: UserAccount): boolean {
  const { desired, limit } = observation;
  if (isOnlyCompared(observation)) return true;
  return withinLimit(desired, limit, account) === desired && (limit !== "Held" || account.roles !== undefined);
}

/** Applies only the part of a spec that its limit allows, so that a revocation never waits, and records the result. */
function limitStep(observation: UserObservation, account: UserAccount): UserStep | undefined {
  const { user, desired, limit, secret } = observation;
  if (limit === undefined) return undefined;
  const granted = isOnlyCompared(observation) ? desired : withinLimit(desired, limit, account);
  const changes = accountChanges(granted, account);
  if (limit === "Held" && !account.roles) return notAllowed(user);
  if (changes.length > 0) return granted === desired ? undefined : { kind: "Change", changes, isRepair: false };
  const recorded = user.status?.granted;
  if (!recorded || accountChanges(granted, recorded).length > 0) return { kind: "RecordGranted", granted };
  if (granted === desired) return undefined;
  return (secret === "Outdated" ? secretStep(observation) : undefined) ?? notAllowed(user);
}

function notAllowed(user: EtcdUser): UserStep {
  const remedy = `list its permissions and roles in spec.connectionUser of EtcdCluster ${user.spec.clusterRef.name}`;
  return wait(
    "NotAllowed",
    `every holder of a shared certificate is the user ${userName(user)}, so the cluster's owner must allow its rights: ${remedy}`,
  );
}

/** Checks whether the account has matched the current spec, even if it has drifted since. */
export function wasReconciled({ metadata, status }: EtcdUser): boolean {
  const ready = findCondition(status?.conditions, "Ready");
  return (matchesSpec(ready) || ready?.reason === "Drifted") && ready?.observedGeneration === metadata.generation;
}

function hasReason({ metadata, status }: EtcdUser, ...reasons: readonly UserReason[]): boolean {
  const ready = findCondition(status?.conditions, "Ready");
  return reasons.some((reason) => ready?.reason === reason && ready.observedGeneration === metadata.generation);
}

function wait(reason: UserReason, message: string): UserStep {
  return { kind: "Wait", reason, message };
}
