import { vi } from "vitest";
import { EtcdUserController } from "#/operator/controllers/user/etcd-user-controller.ts";
import { ownerReference } from "#/operator/resources/owned-metadata.ts";
import { findCondition } from "#/operator/types/condition.ts";
import { REVOCATIONS_KEY, revocationsSecretName } from "#/operator/types/user/revocations.ts";
import { userRole } from "#/operator/types/user/user-names.ts";
import { authHandlers } from "#/test/support/operator/auth-handlers.ts";
import { etcdRestore, etcdUser } from "#/test/support/operator/operator-objects.ts";
import { Simulation } from "../simulation.ts";
import { addStandby, createFirstSite, createSite, deleteSite, requestSwitchover } from "../two-sites.ts";

/** Longer than any cache of the operator lasts. */
const CACHE_MS = 600_000;
const SITE = { replicas: 1, deletionPolicy: "Retain" };

/**
 * A primary x and its standby y, which has EtcdUsers. Both sites share a namespace here, so the primary has none, and its
 * changes are made in the data.
 */
export class LoginCourse {
  simulation;
  /** The users in the data, which every later cluster of y starts with. */
  store;
  /** The calls of the primary's clients. */
  primary;
  #raft;

  static async start(isAuthEnabled = true) {
    const course = new LoginCourse();
    const simulation = (course.simulation = await Simulation.start());
    await createFirstSite(simulation, SITE);
    [course.#raft] = simulation.members.allRafts;
    const users = (course.store = course.#raft.users);
    const newRaft = simulation.members.newRaft.bind(simulation.members);
    simulation.members.newRaft = () => Object.assign(newRaft(), { users });
    course.primary = authHandlers(users);
    course.primary.userAdd({ name: "root", options: { noPassword: true } });
    users.grantRole("root", "root");
    users.addRole("extra");
    if (isAuthEnabled) users.enable();
    await addStandby(simulation, { ...SITE, auth: { enabled: isAuthEnabled } });
    simulation.hasDisasters = true;
    return course;
  }

  stop() {
    this.simulation.stop();
    vi.restoreAllMocks();
  }

  /** Who can log in, with what, and what each of them may then do. */
  get logins() {
    const { store } = this;
    const describe = (name) => {
      const { password, roles } = store.user(name);
      const keys = roles.filter((role) => role !== "root").flatMap((role) => store.permissionsOf(role));
      return {
        password: Buffer.from(password).toString(),
        roles,
        keys: keys.map(({ key }) => Buffer.from(key).toString()),
      };
    };
    return { everyone: !store.isEnabled, ...Object.fromEntries(store.userNames.map((name) => [name, describe(name)])) };
  }

  /** Creates users in the primary, and copies them to the standby. Those with a password have `first`. */
  async addUsers(logins) {
    for (const [name, login] of Object.entries(logins)) {
      this.primary.userAdd({ name, password: "first", options: { noPassword: login !== "Password" } });
      this.store.addRole(userRole(name));
      this.store.grantRole(name, userRole(name));
      this.grant(name, "/a");
      this.createEtcdUser(name, { login });
    }
    await this.settle();
    for (const name of Object.keys(logins)) if (logins[name] === "Password") this.editPassword(name, "first");
    await this.settle();
  }

  grant(name, key) {
    const perm = { permType: 0, key: Buffer.from(key), rangeEnd: Buffer.alloc(0) };
    this.store.grantPermission({ name: userRole(name), perm });
  }

  createEtcdUser(name, spec = {}) {
    const permissions = [{ access: "Read", key: "/a" }];
    this.simulation.objects.create("users", etcdUser({ clusterRef: { name: "y" }, permissions, ...spec }, name));
  }

  editPassword(name, password) {
    this.simulation.objects.patch("secrets", name, { data: { password: btoa(password) } });
  }

  patch(spec) {
    this.simulation.objects.patch("clusters", "y", { spec });
  }

  /** Returns the Ready condition of an EtcdUser, or of the cluster y. */
  ready(user) {
    const { status } = user ? this.simulation.objects.get("users", user) : this.simulation.cluster("y");
    return findCondition(status?.conditions, "Ready");
  }

  settle() {
    return this.simulation.runUntil("nothing changes", () => true);
  }

  expireCaches() {
    this.simulation.passTime(CACHE_MS);
    return this.settle();
  }

  async restartOperator() {
    await this.simulation.upgrade(this.simulation.platform.image);
    await this.settle();
  }

  /** Keeps every EtcdUser in the operator's queue until y is the primary, as a long backlog would. */
  delayUsers() {
    const delay = vi.spyOn(EtcdUserController.prototype, "reconcile").mockResolvedValue(undefined);
    this.simulation.beforeReconcile = () => this.#isPrimary && delay.mockRestore();
  }

  async cutLink() {
    this.#raft.isCut = true;
    await this.simulation.runUntil("y misses its primary", () => this.#status.quorumLostAt !== undefined);
  }

  async failOver(request = {}) {
    if (!this.#raft.isCut) await this.cutLink();
    this.patch({ recovery: { member: "y-0", quorumLostAt: this.#status.quorumLostAt, attempt: 1, ...request } });
    await this.#waitUntilPrimary();
  }

  /** Records what the primary allowed at its fence, as the plugin does. Each user may read `/a`, unless it says otherwise. */
  recordRevocations(allowed, fields = {}) {
    const users = Object.entries(allowed).map(([name, { password, ...access }]) => {
      return { name, password, access: { etcdUser: name, permissions: [{ access: "Read", key: "/a" }], ...access } };
    });
    const revocations = { quorumLostAt: this.#status.quorumLostAt, isAuthEnabled: true, users, ...fields };
    const ownerReferences = [ownerReference(this.simulation.cluster("y"))];
    const metadata = { name: revocationsSecretName("y"), namespace: "ns", ownerReferences };
    this.simulation.objects.create("secrets", {
      metadata,
      data: { [REVOCATIONS_KEY]: btoa(JSON.stringify(revocations)) },
    });
  }

  /** Whether a member of y runs as a voter, and lets clients in. */
  get isServing() {
    const { members } = this.simulation;
    const isVoter = (process) => members.raftOf(process)?.find(process.disk.memberId)?.isLearner === false;
    return members.processes
      .values()
      .some((process) => process.cluster === "y" && isVoter(process) && !members.isHeld(process));
  }

  /** Requests a switchover, and returns whether the operator has performed it. */
  async trySwitchover() {
    requestSwitchover(this.simulation, "y", 1);
    await this.settle();
    return this.#isPrimary;
  }

  async restoreInPlace() {
    this.simulation.environment.jobs.stores.addForeign("old");
    const source = { snapshot: { storeRef: { name: "s" }, key: "old" } };
    this.simulation.objects.create("restores", etcdRestore({ clusterName: "y", inPlace: true, source }));
    const { clusterID } = this.#status;
    await this.simulation.runUntil("y has other data", () => this.#status.clusterID !== clusterID && this.#isPrimary);
  }

  /** Deletes the EtcdCluster y, and creates it again on its volumes. */
  async adopt() {
    const { metadata, spec } = this.simulation.cluster("y");
    await deleteSite(this.simulation, "y");
    createSite(this.simulation, "y", { ...SITE, auth: spec.auth, bootstrap: { adopt: metadata.uid } });
    await this.#waitUntilPrimary();
  }

  #waitUntilPrimary() {
    return this.simulation.runUntil("y is the primary", () => this.#isPrimary);
  }

  get #status() {
    return this.simulation.objects.find("clusters", "y")?.status ?? {};
  }

  get #isPrimary() {
    return this.#status.partner?.role === "Primary" && !this.#status.seeding;
  }
}
