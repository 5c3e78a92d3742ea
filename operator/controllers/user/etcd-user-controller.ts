import { failpoint } from "../../config/failpoint.ts";
import type { EtcdFailure, EtcdFailureKind } from "../../etcd/etcd-failure.ts";
import { isFault } from "../../kube/kube-error.ts";
import { userKind } from "../../kube/kvorum-kinds.ts";
import { setFinalizer } from "../../kube/set-finalizer.ts";
import type { WorkResult } from "../../kube/work-queue.ts";
import { userStatus } from "../../plan/user/user-status.ts";
import { isLatched, userStep, type UserObservation, type UserStep } from "../../plan/user/user-step.ts";
import { findCondition } from "../../types/condition.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";
import type { EtcdUser, EtcdUserStatus } from "../../types/etcd-user.ts";
import { EVENT_REASONS, type EventReason } from "../../types/event-reason.ts";
import { FINALIZERS } from "../../types/names.ts";
import { userName } from "../../types/user-names.ts";
import type { AccountChange } from "../../types/user-account.ts";
import type { UserReason } from "../../types/user-reason.ts";
import type { ControllerWorld } from "../controller-world.ts";
import { ForeignObjectError } from "../foreign-object-error.ts";
import { RecentAnswers } from "../recent-answers.ts";
import { writeStatus } from "../write-status.ts";
import { changeUser, lookAtAccount, setPassword } from "./user-account.ts";
import { observeUser } from "./user-observation.ts";
import { removeUser } from "./user-removal.ts";
import { hasAuthority, passwordOf, writeUserSecret } from "./user-secret.ts";

/** What a user waits for usually changes with an event; this is for what is changed in etcd. */
const LOOK_AGAIN_MS = 30_000;
/** What a change has left is looked at soon; not at once, or who changes it back all the time would keep the members busy. */
const AFTER_CHANGE_MS = 200;
/** So often etcd is asked whether a user is still as it was made. Each look costs the members two entries of their log. */
const DRIFT_MS = 300_000;

/** What a person has to do something about. */
const REFUSALS: ReadonlySet<UserReason> = new Set([
  "NameReserved",
  "NameTaken",
  "UserExists",
  "SecretExists",
  "SecretRefused",
  "ChangeRefused",
  "Drifted",
]);

/** Reconciles EtcdUsers: creates each one's etcd user, role and certificate, and checks them periodically for drift. */
export class EtcdUserController {
  readonly #world: ControllerWorld;
  /** By UID: for which spec and cluster the user was last seen to be as wanted. */
  readonly #seen = new RecentAnswers<string>(DRIFT_MS);

  constructor(world: ControllerWorld) {
    this.#world = world;
  }

  /** Takes the user with that key (`namespace/name`) one step further. */
  async reconcile(key: string): Promise<WorkResult | undefined> {
    const { client, informers } = this.#world;
    const known = informers.users.get(key);
    if (!known) return undefined;
    if (known.metadata.deletionTimestamp !== undefined) {
      this.#seen.forget(known.metadata.uid);
      return removeUser(this.#world, known);
    }
    const finalizer = { name: FINALIZERS.user, isWanted: true };
    const user = await setFinalizer(client, userKind, known, finalizer, informers.users);
    const seen = observeUser(this.#world, user);
    const observation = { ...seen, account: "AsWanted" } as const;
    const step = userStep(observation);
    // What stands in the way already need not be asked of etcd, nor what was seen a short while ago.
    const isHeldUp = step.kind === "Wait" || step.kind === "LookAgain";
    if (isHeldUp || !seen.cluster || this.#wasSeen(user, seen.cluster)) return this.#execute(observation, step);
    const account = await lookAtAccount(this.#world, user, seen.cluster);
    return this.#execute(observation, userStep({ ...seen, account }));
  }

  async #execute({ user, cluster }: UserObservation, step: UserStep): Promise<WorkResult | undefined> {
    if (step.kind === "LookAgain") return { requeueAfterMs: LOOK_AGAIN_MS };
    if (step.kind === "Wait") return this.#refuse(user, step.reason, step.message);
    if (!cluster) return undefined;
    switch (step.kind) {
      case "Latch":
        await this.#latch(user, cluster);
        return { requeueAfterMs: 0 };
      case "Change":
        return this.#change(user, cluster, step);
      case "WriteSecret":
        if (step.isSettled) this.#see(user, cluster);
        return this.#writeSecret(user, cluster);
      case "SetPassword":
        return this.#setPassword(user, cluster);
      case "None":
        this.#see(user, cluster);
        await this.#say(user, "UserReady", readyText(user, cluster));
        return { requeueAfterMs: DRIFT_MS };
    }
  }

  async #setPassword(user: EtcdUser, cluster: EtcdCluster): Promise<WorkResult> {
    const password = passwordOf(this.#world, user);
    const set = await setPassword(this.#world, user, cluster, password);
    if (!set.ok) return this.#fail(user, set.failure);
    // The Secret may have changed meanwhile.
    if (password === passwordOf(this.#world, user)) this.#see(user, cluster);
    return { requeueAfterMs: 0 };
  }

  #fail(user: EtcdUser, { kind, message }: EtcdFailure): Promise<WorkResult> {
    return this.#refuse(user, UNAVAILABLE.has(kind) ? "ClusterUnavailable" : "ChangeRefused", message);
  }

  async #latch(user: EtcdUser, cluster: EtcdCluster): Promise<void> {
    const part = { user: userName(user), clusterUID: cluster.metadata.uid };
    const message = `creating user ${part.user}`;
    const status = userStatus(user, { reason: "MakingUser", message }, this.#world.clock.unixMs());
    await this.#write(user, { ...status, ...part });
    await failpoint("after-latch-user");
  }

  async #change(
    user: EtcdUser,
    cluster: EtcdCluster,
    { changes, isRepair }: Extract<UserStep, { readonly kind: "Change" }>,
  ): Promise<WorkResult> {
    const changed = await changeUser(this.#world, user, cluster, changes);
    await failpoint("after-change-user");
    if (!changed.ok) return this.#fail(user, changed.failure);
    const what = wordsOf(changes);
    if (isRepair)
      this.#emit(
        user,
        "UserRepaired",
        `reverted a change made to user ${userName(user)} outside the operator: ${what}`,
      );
    return { requeueAfterMs: AFTER_CHANGE_MS };
  }

  async #writeSecret(user: EtcdUser, cluster: EtcdCluster): Promise<WorkResult> {
    if (!hasAuthority(this.#world, cluster))
      return this.#awaitSecret(user, `waiting until the members of EtcdCluster ${cluster.metadata.name} trust its CA`);
    try {
      await writeUserSecret(this.#world, user, cluster);
    } catch (error) {
      if (isFault(error, "Forbidden", "Invalid"))
        return this.#refuse(user, "SecretRefused", `the API server rejected the request to ${error.message}`);
      if (!(error instanceof ForeignObjectError)) throw error;
      return this.#refuse(user, "SecretExists", error.message);
    }
    await failpoint("after-write-user-secret");
    return { requeueAfterMs: 0 };
  }

  /** A user that is Ready stays so, because its Secret may only be due for renewal. */
  async #awaitSecret(user: EtcdUser, message: string): Promise<WorkResult> {
    if (findCondition(user.status?.conditions, "Ready")?.reason === "MakingUser")
      await this.#say(user, "MakingUser", message);
    return { requeueAfterMs: LOOK_AGAIN_MS };
  }

  async #refuse(user: EtcdUser, reason: UserReason, message: string): Promise<WorkResult> {
    await this.#say(user, reason, message);
    return { requeueAfterMs: LOOK_AGAIN_MS };
  }

  /** Whether it is news is told by the status of before. */
  async #say(user: EtcdUser, reason: UserReason, message: string): Promise<void> {
    const before = findCondition(user.status?.conditions, "Ready")?.reason;
    const written = await this.#write(user, userStatus(user, { reason, message }, this.#world.clock.unixMs()));
    if (before === reason) return;
    if (reason === "UserReady") this.#emit(written, reason, message);
    if (REFUSALS.has(reason)) this.#emit(written, "UserRefused", message);
  }

  #write(user: EtcdUser, status: EtcdUserStatus): Promise<EtcdUser> {
    return writeStatus(this.#world, userKind, user, status, this.#world.informers.users);
  }

  #wasSeen(user: EtcdUser, cluster: EtcdCluster): boolean {
    const nowMs = this.#world.clock.monotonicMs();
    return isLatched(user, cluster) && this.#seen.of(user.metadata.uid, nowMs) === stateOf(this.#world, user, cluster);
  }

  #see(user: EtcdUser, cluster: EtcdCluster): void {
    const { uid } = user.metadata;
    if (!this.#wasSeen(user, cluster))
      this.#seen.note(uid, stateOf(this.#world, user, cluster), this.#world.clock.monotonicMs());
  }

  #emit(regarding: EtcdUser, reason: EventReason, note: string): void {
    const { type } = EVENT_REASONS[reason];
    this.#world.events.emit({ regarding, type, reason, action: "MakeUser", note });
  }
}

function readyText(user: EtcdUser, { metadata, spec, status }: EtcdCluster): string {
  const text = `user ${userName(user)} matches the spec`;
  if (status?.auth?.enabled === true) return text;
  return spec.auth?.enabled
    ? `${text}; authentication is not enabled yet in EtcdCluster ${metadata.name}`
    : `${text}; spec.auth of EtcdCluster ${metadata.name} does not enable authentication`;
}

/** Failures that pass by themselves. */
const UNAVAILABLE: ReadonlySet<EtcdFailureKind> = new Set(["Unreachable", "NoQuorum", "TimedOut", "NotLeader"]);

/** What somebody else has done, by what undoes it. */
function wordsOf(changes: readonly AccountChange[]): string {
  // All of it is made anew then.
  if (changes.some(({ kind }) => kind === "DeleteRole")) return "its role had been revoked";
  return [...new Set(changes.map(({ kind }) => WORDS[kind]))].join(", ");
}

const WORDS = {
  AddRole: "its role had been deleted",
  Grant: "a permission was missing",
  Revoke: "it had an extra permission",
  AddUser: "the user had been deleted",
  GiveRole: "a role was missing",
  TakeRole: "it had an extra role",
  DeleteUser: "",
  DeleteRole: "",
} as const;

/** Another spec or password is another user, and after a restore in place the cluster has other ones. */
function stateOf(world: ControllerWorld, user: EtcdUser, { metadata: { uid }, status }: EtcdCluster): string {
  return [user.metadata.generation, uid, status?.clusterID, passwordOf(world, user)].join(" ");
}
