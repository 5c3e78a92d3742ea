import { failpoint } from "../../config/failpoint.ts";
import { isTransient, type EtcdFailure } from "../../etcd/etcd-failure.ts";
import { isFault } from "../../kube/kube-error.ts";
import { userKind } from "../../kube/kvorum-kinds.ts";
import { setFinalizer } from "../../kube/set-finalizer.ts";
import type { WorkResult } from "../../kube/work-queue.ts";
import { withoutPart } from "../../plan/user/from-standby.ts";
import { reportDifference } from "../../plan/user/user-difference.ts";
import { userStatus } from "../../plan/user/user-status.ts";
import { isUserRecorded, userStep, type UserObservation, type UserStep } from "../../plan/user/user-step.ts";
import { findCondition } from "../../types/condition.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import type { EtcdUser, EtcdUserStatus } from "../../types/user/etcd-user.ts";
import { EVENT_REASONS, type EventReason } from "../../types/event-reason.ts";
import { FINALIZERS } from "../../types/names.ts";
import { userName } from "../../types/user/user-names.ts";
import type { AccountChange } from "../../types/user/user-account.ts";
import type { UserReason } from "../../types/user/user-reason.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { ForeignObjectError } from "../foreign-object-error.ts";
import { ExpiringCache } from "../../kube/expiring-cache.ts";
import { writeStatus } from "../write-status.ts";
import { opensPeerPort } from "./opens-peer-port.ts";
import { recordFromStandby, writeFromStandby } from "./record-from-standby.ts";
import { changeUser, observeAccount, observeAuthEnabled, observePassword, setPassword } from "./user-account.ts";
import { findUserCluster, observeUser } from "./user-observation.ts";
import { removeUser } from "./user-removal.ts";
import { isCATrusted, storedPassword, writeUserSecret } from "./user-secret.ts";

/** The polling interval of a waiting user. Most changes cause a watch event, but changes inside etcd do not. */
const POLL_MS = 30_000;
/**
 * The delay before the result of a change is checked. Without it, a client that keeps reverting the change would keep
 * the members busy.
 */
const AFTER_CHANGE_MS = 200;
/** How often a user in etcd is checked for drift. Each check adds two entries to the members' Raft log. */
const DRIFT_CHECK_INTERVAL_MS = 300_000;

/** The reasons that need manual intervention. */
const ACTION_NEEDED_REASONS: ReadonlySet<UserReason> = new Set([
  "AuthDisabled",
  "NameReserved",
  "NameTaken",
  "NotAllowed",
  "UserExists",
  "SecretExists",
  "SecretRefused",
  "ChangeRefused",
  "Drifted",
  "DiffersFromPrimary",
  "Stale",
]);

/** Reconciles EtcdUsers: creates each one's etcd user, role and certificate, and checks them periodically for drift. */
export class EtcdUserController {
  readonly #dependencies: ControllerDependencies;
  /** For each EtcdUser UID, the `verificationKey` with which the user was last found to match its spec. */
  readonly #verified = new ExpiringCache<string>(DRIFT_CHECK_INTERVAL_MS);

  constructor(dependencies: ControllerDependencies) {
    this.#dependencies = dependencies;
  }

  /** Advances the user with this key (`namespace/name`) by one step. */
  async reconcile(key: string): Promise<WorkResult | undefined> {
    const { client, informers } = this.#dependencies;
    const cached = informers.users.get(key);
    if (!cached) return undefined;
    if (cached.metadata.deletionTimestamp !== undefined) {
      this.#verified.forget(cached.metadata.uid);
      return removeUser(this.#dependencies, cached);
    }
    const finalizer = { name: FINALIZERS.user, isDesired: true };
    const finalized = await setFinalizer(client, userKind, cached, finalizer, informers.users);
    // The record and the step must be based on the same role of the cluster.
    const cluster = findUserCluster(this.#dependencies, finalized);
    const user = await recordFromStandby(this.#dependencies, finalized, cluster);
    const cachedState = observeUser(this.#dependencies, user, cluster);
    const isUnissued = cluster !== undefined && cachedState.secret === "Unissued";
    const observed = {
      ...cachedState,
      opensPeerPort: isUnissued && (await opensPeerPort(this.#dependencies, user, cluster)),
    };
    const observation = { ...observed, account: "AsWanted" } as const;
    const step = userStep(observation);
    // Do not query etcd if the user is already blocked, or was verified recently and gets no new credential.
    const isBlocked = (step.kind === "Wait" && step.reason !== "OpensPeerPort") || step.kind === "Requeue";
    const isIssuing = step.kind === "WriteSecret" && step.confirmsAuth;
    if (isBlocked || !cluster || (!isIssuing && this.#wasVerified(user, cluster)))
      return this.#execute(observation, step);
    const account = await observeAccount(this.#dependencies, user, cluster);
    return this.#execute(observation, userStep({ ...observed, account }));
  }

  async #execute({ user, cluster }: UserObservation, step: UserStep): Promise<WorkResult | undefined> {
    if (step.kind === "Requeue") return { requeueAfterMs: POLL_MS };
    if (step.kind === "Wait") return this.#reportNotReady(user, step.reason, step.message);
    if (!cluster) return undefined;
    switch (step.kind) {
      case "RecordTarget":
        await this.#recordUser(user, cluster);
        return { requeueAfterMs: 0 };
      case "RecordGranted":
        await this.#writeStatus(user, { ...user.status, granted: step.granted });
        return { requeueAfterMs: 0 };
      case "Change":
        return this.#change(user, cluster, step);
      case "WriteSecret":
        if (step.isLastStep) this.#markVerified(user, cluster);
        return step.confirmsAuth ? this.#writeSecretIfEnforced(user, cluster) : this.#writeSecret(user, cluster);
      case "SetPassword":
        return this.#setPassword(user, cluster);
      case "ComparePassword":
        return this.#comparePassword(user, cluster);
      case "ReportUnenforced":
        return this.#reportMatch(user, cluster, step.reason, step.message);
      case "None":
        return this.#reportMatch(user, cluster, "UserReady", readyMessage(user, cluster));
    }
  }

  async #reportMatch(user: EtcdUser, cluster: EtcdCluster, reason: UserReason, message: string): Promise<WorkResult> {
    this.#markVerified(user, cluster);
    await this.#setReadyCondition(await this.#recordMatch(user, cluster, "generation"), reason, message);
    return { requeueAfterMs: DRIFT_CHECK_INTERVAL_MS };
  }

  async #setPassword(user: EtcdUser, cluster: EtcdCluster): Promise<WorkResult> {
    const password = storedPassword(this.#dependencies, user);
    const result = await setPassword(this.#dependencies, user, cluster, password);
    if (!result.ok) return this.#reportEtcdFailure(user, result.failure);
    // The Secret may have changed meanwhile.
    if (password === storedPassword(this.#dependencies, user)) this.#markVerified(user, cluster);
    return { requeueAfterMs: 0 };
  }

  async #comparePassword(user: EtcdUser, cluster: EtcdCluster): Promise<WorkResult> {
    const password = storedPassword(this.#dependencies, user);
    const result = await observePassword(this.#dependencies, user, cluster, password);
    if (!result.ok) return this.#reportEtcdFailure(user, result.failure);
    if (password !== storedPassword(this.#dependencies, user)) return { requeueAfterMs: 0 };
    if (result.value === "Differs") {
      const { reason, message } = reportDifference(user, cluster, "Password");
      return this.#reportNotReady(user, reason, message);
    }
    const compared = result.value === "Matches" ? await this.#recordMatch(user, cluster, "password") : user;
    if (password === storedPassword(this.#dependencies, user)) this.#markVerified(compared, cluster);
    return { requeueAfterMs: 0 };
  }

  /** Lets the spec or the password apply from now on, because it has matched a primary's data. */
  async #recordMatch(user: EtcdUser, cluster: EtcdCluster, part: "generation" | "password"): Promise<EtcdUser> {
    if (followsPartner(cluster)) return user;
    return writeFromStandby(this.#dependencies, user, withoutPart(user.status?.fromStandby, part));
  }

  #reportEtcdFailure(user: EtcdUser, failure: EtcdFailure): Promise<WorkResult> {
    return this.#reportNotReady(user, isTransient(failure) ? "ClusterUnavailable" : "ChangeRefused", failure.message);
  }

  async #recordUser(user: EtcdUser, cluster: EtcdCluster): Promise<void> {
    const fields = { user: userName(user), clusterUID: cluster.metadata.uid };
    const message = `creating user ${fields.user}`;
    const status = userStatus(user, { reason: "MakingUser", message }, this.#dependencies.clock.unixMs());
    await this.#writeStatus(user, { ...status, ...fields });
    await failpoint("after-latch-user");
  }

  async #change(
    user: EtcdUser,
    cluster: EtcdCluster,
    { changes, isRepair }: Extract<UserStep, { readonly kind: "Change" }>,
  ): Promise<WorkResult> {
    const changed = await changeUser(this.#dependencies, user, cluster, changes);
    await failpoint("after-change-user");
    if (!changed.ok) return this.#reportEtcdFailure(user, changed.failure);
    const drift = describeDrift(changes);
    if (isRepair)
      this.#emit(
        user,
        "UserRepaired",
        `reverted a change made to user ${userName(user)} outside the operator: ${drift}`,
      );
    return { requeueAfterMs: AFTER_CHANGE_MS };
  }

  async #writeSecretIfEnforced(user: EtcdUser, cluster: EtcdCluster): Promise<WorkResult> {
    const result = await observeAuthEnabled(this.#dependencies, cluster);
    if (result.ok && result.value) return this.#writeSecret(user, cluster);
    // The cluster's status catches up within a minute, and the user then reports the remedy.
    return this.#awaitSecret(user, result.ok ? "authentication has been turned off" : result.failure.message);
  }

  async #writeSecret(user: EtcdUser, cluster: EtcdCluster): Promise<WorkResult> {
    if (!isCATrusted(this.#dependencies, cluster))
      return this.#awaitSecret(user, `waiting until the members of EtcdCluster ${cluster.metadata.name} trust its CA`);
    try {
      await writeUserSecret(this.#dependencies, user, cluster);
    } catch (error) {
      if (isFault(error, "Forbidden", "Invalid"))
        return this.#reportNotReady(user, "SecretRefused", `the API server rejected the request to ${error.message}`);
      if (!(error instanceof ForeignObjectError)) throw error;
      return this.#reportNotReady(user, "SecretExists", error.message);
    }
    await failpoint("after-write-user-secret");
    return { requeueAfterMs: 0 };
  }

  /**
   * Requeues the user until its Secret can be written. A user that is Ready stays Ready, because its Secret may only be
   * due for renewal.
   */
  async #awaitSecret(user: EtcdUser, message: string): Promise<WorkResult> {
    if (findCondition(user.status?.conditions, "Ready")?.reason === "MakingUser")
      await this.#setReadyCondition(user, "MakingUser", message);
    return { requeueAfterMs: POLL_MS };
  }

  async #reportNotReady(user: EtcdUser, reason: UserReason, message: string): Promise<WorkResult> {
    await this.#setReadyCondition(user, reason, message);
    return { requeueAfterMs: POLL_MS };
  }

  /** Writes the Ready condition. It emits an event only if the reason differs from that in the previous status. */
  async #setReadyCondition(user: EtcdUser, reason: UserReason, message: string): Promise<void> {
    const previousReason = findCondition(user.status?.conditions, "Ready")?.reason;
    const written = await this.#writeStatus(
      user,
      userStatus(user, { reason, message }, this.#dependencies.clock.unixMs()),
    );
    if (previousReason === reason) return;
    if (reason === "UserReady") this.#emit(written, reason, message);
    if (ACTION_NEEDED_REASONS.has(reason)) this.#emit(written, "UserRefused", message);
  }

  #writeStatus(user: EtcdUser, status: EtcdUserStatus): Promise<EtcdUser> {
    return writeStatus(this.#dependencies, userKind, user, status, this.#dependencies.informers.users);
  }

  #wasVerified(user: EtcdUser, cluster: EtcdCluster): boolean {
    const nowMs = this.#dependencies.clock.monotonicMs();
    return (
      isUserRecorded(user, cluster) &&
      this.#verified.get(user.metadata.uid, nowMs) === verificationKey(this.#dependencies, user, cluster)
    );
  }

  #markVerified(user: EtcdUser, cluster: EtcdCluster): void {
    const { uid } = user.metadata;
    if (!this.#wasVerified(user, cluster))
      this.#verified.set(
        uid,
        verificationKey(this.#dependencies, user, cluster),
        this.#dependencies.clock.monotonicMs(),
      );
  }

  #emit(regarding: EtcdUser, reason: EventReason, note: string): void {
    const { type } = EVENT_REASONS[reason];
    this.#dependencies.events.emit({ regarding, type, reason, action: "MakeUser", note });
  }
}

function readyMessage(user: EtcdUser, { metadata, spec }: EtcdCluster): string {
  const text = `user ${userName(user)} matches the spec`;
  return spec.auth?.enabled === false
    ? `${text}; it has full access, because spec.auth.enabled of EtcdCluster ${metadata.name} is false`
    : text;
}

/** Describes what was changed outside the operator, based on the changes that revert it. */
function describeDrift(changes: readonly AccountChange[]): string {
  // In this case the whole account is re-created, so the other changes are not drift.
  if (changes.some(({ kind }) => kind === "DeleteRole")) return "its role had been revoked";
  return [...new Set(changes.map(({ kind }) => DRIFT_DESCRIPTIONS[kind]))].join(", ");
}

const DRIFT_DESCRIPTIONS = {
  AddRole: "its role had been deleted",
  Grant: "a permission was missing",
  Revoke: "it had an extra permission",
  AddUser: "the user had been deleted",
  GrantRole: "a role was missing",
  RevokeRole: "it had an extra role",
  DeleteUser: "",
  DeleteRole: "",
} as const;

/**
 * Returns the cache key for a successful check that the user in etcd matches its spec. The key changes with the spec, its
 * limit or the password. It also changes after an in-place restore, which replaces the cluster's users, with the site's
 * role, and with the users that a standby receives.
 */
function verificationKey(
  dependencies: ControllerDependencies,
  user: EtcdUser,
  { metadata: { uid }, spec, status }: EtcdCluster,
): string {
  return [
    user.metadata.generation,
    uid,
    JSON.stringify(spec.connectionUser),
    status?.clusterID,
    status?.partner?.role,
    status?.partner?.switchovers,
    status?.partner?.authRevision,
    // A password can be compared only while authentication is on.
    user.status?.fromStandby?.password && String(status?.auth?.enabled),
    storedPassword(dependencies, user),
  ].join(" ");
}
