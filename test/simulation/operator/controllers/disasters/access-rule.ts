import { isDeepStrictEqual } from "node:util";
import { USER_ROLE_PREFIX, userRole } from "#/operator/types/user/user-names.ts";
import { BrokenRule } from "./broken-rule.ts";
import { loginOf, MANUAL_USER } from "./user-moves.ts";

/**
 * No client gains access through a restore or a recovery. The rule compares the users of the restored members with the
 * specs and the Secrets, as soon as one of those members would serve a client.
 */
export class AccessRule {
  /** How many restored clusters the rule has judged. */
  judged = 0;
  #simulation;
  #moves;
  #done = new WeakSet();
  /** For each site, the cluster that its members last ran before a restore, and whether as its standby. */
  #former = new Map();
  /** The UIDs of the EtcdUsers and EtcdClusters that have existed beside a standby, and may be stale. */
  #stale = new Set();

  constructor(simulation, userMoves) {
    this.#simulation = simulation;
    this.#moves = userMoves;
  }

  /** Call it after every round. */
  check() {
    const { members } = this.#simulation;
    this.#moves.followSnapshots();
    for (const process of members.processes.values()) {
      const raft = members.raftOf(process);
      const member = raft?.find(process.disk.memberId);
      if (!member || members.isHeld(process) || raft.isPlainLearner(member.id)) continue;
      const seed = this.#moves.seeds.get(raft.users);
      if (seed && !this.#done.has(raft) && !this.#judge(raft, seed)) continue;
      this.#done.add(raft);
      this.#former.set(process.cluster, { raft, isStandby: member.isStandby });
      if (member.isStandby) this.#markStale(process.cluster);
    }
    for (const [site, { isStandby }] of this.#former) if (isStandby) this.#markStale(site);
  }

  /** Returns false while it is too early. Without authentication, users do not matter before the first join. */
  #judge({ users, members }, { site, isPromoted, backup }) {
    const former = this.#former.get(site);
    const { metadata, spec } = this.#simulation.objects.find("clusters", site) ?? {};
    if (isPromoted || former?.isStandby || !spec) return true;
    const desired = this.#stale.has(metadata.uid) ? undefined : spec.auth?.enabled;
    if (!users.isEnabled && (desired ?? former?.raft.isAuthEnabled))
      throw new BrokenRule("access", `${site} serves restored data without authentication`);
    if (!users.isEnabled && members.length === 1) return false;
    if (!isDeepStrictEqual(loginOf(users, MANUAL_USER), loginOf(backup, MANUAL_USER)))
      throw new BrokenRule("access", `${site} has changed a user that no EtcdUser made`);
    for (const name of users.userNames) {
      const problem = this.#excess(site, name, loginOf(users, name), loginOf(backup, name));
      if (problem) throw new BrokenRule("access", `${site} serves restored data in which ${name} ${problem}`);
    }
    this.judged++;
    return true;
  }

  #excess(site, name, { password, roles, keys }, backedUp) {
    if (!roles.some((role) => role.startsWith(USER_ROLE_PREFIX))) return undefined;
    const { metadata, spec } = this.#etcdUsers(site).find((user) => user.metadata.name === name) ?? {};
    if (!spec) return "exists without an EtcdUser";
    if (this.#stale.has(metadata.uid)) return undefined;
    if (metadata.deletionTimestamp !== undefined) return "exists, although its EtcdUser is deleted";
    const secret = this.#simulation.objects.find("secrets", name);
    const allowed = ["", secret?.data.password && atob(secret.data.password)];
    if (password === backedUp?.password && !allowed.includes(password)) return "has a former password";
    if (roles.some((role) => role !== userRole(name) && !spec.roles?.includes(role))) return "has a former role";
    return keys.every((key) => spec.permissions.some((own) => own.key === key)) ? undefined : "has a former permission";
  }

  #markStale(site) {
    const cluster = this.#simulation.objects.find("clusters", site);
    for (const object of [cluster, ...this.#etcdUsers(site)]) this.#stale.add(object?.metadata.uid);
  }

  #etcdUsers(site) {
    return this.#simulation.objects.list("users").filter(({ spec }) => spec.clusterRef.name === site);
  }
}
