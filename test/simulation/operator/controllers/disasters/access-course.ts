import { findCondition } from "#/operator/types/condition.ts";
import { etcdRestore } from "#/test/support/operator/operator-objects.ts";
import { createHealthyCluster, isClusterHealthy } from "../scenarios.ts";
import { holdOf } from "../simulated-members.ts";
import { Simulation } from "../simulation.ts";
import { AccessRule } from "./access-rule.ts";
import { BrokenRule } from "./broken-rule.ts";
import { loginOf, UserMoves } from "./user-moves.ts";

const SOURCE = { snapshot: { storeRef: { name: "s" }, key: "old" } };

/** A cluster x with EtcdUsers and a snapshot of them. The rule about access is checked in every round. */
export class AccessCourse {
  #restores = 0;

  static async start(spec = {}, given?) {
    const simulation = given ?? (await Simulation.start());
    await createHealthyCluster(simulation, { replicas: 1, storage: { size: "1Gi" }, ...spec });
    const moves = new UserMoves(simulation);
    const rule = new AccessRule(simulation, moves);
    moves.createUsers("x");
    // Without spec.auth, only the users of a stored cluster have Secrets.
    if (!spec.auth) await simulation.settle({ auth: { enabled: false } });
    await simulation.settle({ auth: spec.auth ?? null });
    moves.keepOldSnapshot("x");
    simulation.hasDisasters = true;
    simulation.beforeReconcile = () => rule.check();
    return Object.assign(new AccessCourse(), { simulation, objects: simulation.objects, moves, rule });
  }

  users(site = "x") {
    return this.moves.usersOf(site);
  }

  login(name, site = "x") {
    return loginOf(this.users(site), name);
  }

  /** The pod that has restored data, and has not been told to admit its clients. */
  get waitingSeed() {
    const { members } = this.simulation;
    return members.processes.values().find((process) => members.raftOf(process) && holdOf(process));
  }

  /** Restores the snapshot. `onRound` runs before every round. */
  async restore(target = { clusterName: "x", inPlace: true }, onRound?) {
    const name = `r${++this.#restores}`;
    this.objects.create("restores", etcdRestore({ source: SOURCE, ...target }, name));
    const isComplete = () => findCondition(this.objects.get("restores", name).status?.conditions, "Complete");
    this.simulation.disturb = () => {
      onRound?.();
      if (this.waitingSeed && isComplete()?.status === "True")
        throw new BrokenRule("access", `${name} is complete, although its cluster has not admitted its clients`);
    };
    await this.simulation.runUntil(`${name} is complete`, () => isComplete()?.status === "True");
    this.simulation.disturb = undefined;
  }

  /** Brings back the data that the last restore has replaced. */
  undoRestore(onRound) {
    const source = { backupRef: { name: this.simulation.cluster().status.replacedData.backup } };
    return this.restore({ clusterName: "x", inPlace: true, source }, onRound);
  }

  /** Loses the second of two members, and recovers from the first. Its data is as old as the snapshot. */
  async recoverFromOldData(oldUsers) {
    const { simulation, objects } = this;
    simulation.environment.crashing.add(objects.get("claims", "data-x-1").metadata.uid);
    objects.delete("pods", "x-1");
    const status = () => simulation.cluster().status;
    await simulation.runUntil("the quorum is lost", () => status().quorumLostAt !== undefined);
    const { clusterID, quorumLostAt } = status();
    Object.assign(
      simulation.members.allRafts.find(({ clusterId }) => clusterId === clusterID),
      { users: oldUsers },
    );
    objects.patch("clusters", "x", { spec: { recovery: { member: "x-0", quorumLostAt, storeRef: { name: "s" } } } });
    await simulation.runUntil(
      "x has recovered",
      () => status().clusterID !== clusterID && isClusterHealthy(simulation),
    );
  }
}

const courses = new WeakMap();

/** The scenario in which a restore would turn authentication off, and bring back deleted users. */
export const RESTORE_WITH_USERS = {
  name: "a backup from before authentication is restored in place",
  prepare: async (simulation) => {
    courses.set(simulation, await AccessCourse.start({}, simulation));
    // Their passwords are random, and would differ between the runs.
    for (const name of ["x-b", "x-c"]) simulation.objects.delete("users", name);
    await simulation.settle({ auth: { enabled: true } });
  },
  run: (simulation) => courses.get(simulation).restore(),
};
