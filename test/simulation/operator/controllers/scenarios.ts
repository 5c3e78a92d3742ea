import type { EtcdBackup } from "#/operator/types/backup/etcd-backup.ts";
import type { EtcdClusterSpecInput } from "#/operator/types/cluster/etcd-cluster-spec.ts";
import type { EtcdRestore } from "#/operator/types/restore/etcd-restore.ts";
import type { EtcdUser } from "#/operator/types/user/etcd-user.ts";
import { findCondition } from "#/operator/types/condition.ts";
import { incarnationOf } from "#/operator/types/cluster/incarnation.ts";
import { AlarmType } from "#/server/lib/proto/gen/rpc_pb.js";
import {
  BUCKET,
  etcdBackup,
  etcdBackupSchedule,
  etcdBackupStore,
  etcdCluster,
  etcdRestore,
  etcdUser,
  PLAIN,
} from "#/test/support/operator/operator-objects.ts";
import type { Simulation } from "./simulation.ts";

/** A user's request or a failure that the operator has to handle. */
export interface Scenario {
  readonly name: string;
  /** Sets up the initial state. */
  readonly prepare: (simulation: Simulation) => Promise<void>;
  /** Triggers the change, and waits until it is complete. */
  readonly run: (simulation: Simulation) => Promise<void>;
}

const SPEC = { replicas: 3, storage: { size: "1Gi" }, ...PLAIN } as const;
const HOUR_MS = 3_600_000;

/** Checks whether the cluster matches its spec, with all members ready and no operation in progress. */
export function isClusterHealthy(simulation: Simulation, name = "x"): boolean {
  const { metadata, spec, status } = simulation.cluster(name);
  if (!status || status.observedGeneration !== metadata.generation || status.operation) return false;
  const hasAllMembers = status.voters === spec.replicas && status.readyReplicas === spec.replicas;
  return hasAllMembers && findCondition(status.conditions, "Progressing")?.reason === "AsWanted";
}

/** Bootstraps a cluster, and waits until it is healthy. */
export async function createHealthyCluster(simulation: Simulation, spec: EtcdClusterSpecInput = SPEC): Promise<void> {
  simulation.objects.create("stores", etcdBackupStore(BUCKET));
  simulation.objects.create("clusters", etcdCluster(spec));
  simulation.eventsPerReconcile = Infinity;
  await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
  simulation.eventsPerReconcile = 1;
}

async function createClusterWithBackup(simulation: Simulation): Promise<void> {
  await createHealthyCluster(simulation);
  simulation.objects.create("backups", etcdBackup());
  await simulation.runUntil("it is verified", () => phaseOf(simulation, "backups", "b") === "Verified");
}

/**
 * Breaks the quorum by deleting the first two pods, and the claims of the pods in `podsLosingDisks`. Waits until the
 * status reports that a recovery is possible.
 */
export async function loseQuorum(simulation: Simulation, podsLosingDisks = ["x-0", "x-1"]): Promise<void> {
  simulation.lostIncarnation = incarnationOf(simulation.cluster());
  for (const pod of ["x-0", "x-1"]) {
    if (podsLosingDisks.includes(pod)) simulation.objects.delete("claims", `data-${pod}`);
    simulation.objects.delete("pods", pod);
  }
  await simulation.runUntil("the status offers a recovery", () => {
    return findCondition(simulation.cluster().status?.conditions, "RecoveryPossible")?.status === "True";
  });
}

/** Like `loseQuorum`, but the second member keeps its disk and crashes on every start. */
export async function loseQuorumByCrash(simulation: Simulation): Promise<void> {
  simulation.environment.crashing.add(simulation.objects.get("claims", "data-x-1").metadata.uid);
  await loseQuorum(simulation, ["x-0"]);
}

/** Sets `spec.recovery`, which requests that the cluster be rebuilt from the third member. */
export function requestRecovery(simulation: Simulation): void {
  const { quorumLostAt } = simulation.cluster().status ?? {};
  const recovery = { member: "x-2", quorumLostAt, storeRef: { name: "s" }, attempt: 1 };
  simulation.objects.patch("clusters", "x", { spec: { recovery } });
}

/** Gives a pod's member an entry in its WAL whose commit it has not learned of. */
export function leaveEntryUnapplied({ members, objects }: Simulation, pod: string): void {
  Object.assign(members.disks.get(objects.get("claims", `data-${pod}`).metadata.uid), { unappliedEntries: 1 });
}

/** Lets a pod's member find damage in its data. */
export function damageDisk({ members, objects }: Simulation, pod: string, { refusesToStart = false } = {}): void {
  const disk = members.disks.get(objects.get("claims", `data-${pod}`).metadata.uid);
  Object.assign(disk, { isDamaged: true, refusesToStart });
}

function moveLeader({ members }: Simulation, ordinal: number): void {
  const [raft] = members.rafts.values();
  const target = raft?.voters[ordinal];
  if (target) raft.moveLeader(target.id);
}

function patchAndWait(spec: object): Scenario["run"] {
  return async (simulation) => {
    simulation.objects.patch("clusters", "x", { spec });
    await simulation.runUntil("the cluster matches its spec", () => isClusterHealthy(simulation));
  };
}

function phaseOf(simulation: Simulation, kind: "backups" | "restores", name: string): string | undefined {
  const object = simulation.objects.find(kind, name) as unknown as EtcdBackup | EtcdRestore | undefined;
  return object?.status?.phase;
}

function isUserReady(simulation: Simulation): boolean {
  const { status } = simulation.objects.get("users", "shop") as unknown as EtcdUser;
  return findCondition(status?.conditions, "Ready")?.status === "True";
}

/** The shared scenarios. The failpoint tests kill the operator at every step of each one. */
export const SCENARIOS: readonly Scenario[] = [
  {
    name: "a cluster of three members is bootstrapped",
    prepare: async () => {},
    run: async (simulation) => {
      // Slow down the environment, so that the operator observes every intermediate state.
      simulation.eventsPerReconcile = 1 / 3;
      simulation.objects.create("clusters", etcdCluster(SPEC));
      await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
    },
  },
  {
    name: "a cluster scales from three to five members",
    prepare: createHealthyCluster,
    run: patchAndWait({ replicas: 5 }),
  },
  {
    name: "a cluster scales from three members to one, which removes the leader",
    prepare: async (simulation) => {
      await createHealthyCluster(simulation);
      moveLeader(simulation, 2);
    },
    run: patchAndWait({ replicas: 1 }),
  },
  {
    name: "a disk is lost",
    prepare: createHealthyCluster,
    run: async (simulation) => {
      simulation.objects.delete("claims", "data-x-1");
      simulation.objects.delete("pods", "x-1");
      await simulation.runUntil("the member is replaced", () => {
        const [raft] = simulation.members.rafts.values();
        return raft?.membersCreated === 4 && isClusterHealthy(simulation);
      });
    },
  },
  {
    name: "the leader's data is damaged",
    prepare: (simulation) => createHealthyCluster(simulation, { ...SPEC, autoReplace: { damagedData: true } }),
    run: async (simulation) => {
      damageDisk(simulation, "x-0");
      await simulation.runUntil("the member is replaced", () => {
        const [raft] = simulation.members.rafts.values();
        return raft?.membersCreated === 4 && isClusterHealthy(simulation);
      });
    },
  },
  {
    name: "a cluster allows the renewal of its volumes",
    prepare: (simulation) => createHealthyCluster(simulation, { ...SPEC, replicas: 1 }),
    run: patchAndWait({ storage: { renewal: "Automatic" } }),
  },
  {
    name: "a full cluster is compacted",
    prepare: createHealthyCluster,
    run: async (simulation) => {
      const { space } = simulation.members;
      space.store(2 ** 29);
      space.raise(AlarmType.NOSPACE);
      space.store(2 ** 20);
      await simulation.runUntil("the alarm is disarmed", () => space.alarms.length === 0);
      // The status shows the new sizes within a minute.
      simulation.passTime(60_000);
      await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
    },
  },
  {
    name: "a former member has left a CORRUPT alarm",
    prepare: createHealthyCluster,
    run: async (simulation) => {
      const { space } = simulation.members;
      space.alarms.push({ memberID: 0xdeadn, alarm: AlarmType.CORRUPT });
      await simulation.runUntil("the alarm is disarmed", () => space.alarms.length === 0);
      await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
    },
  },
  { name: "a flag changes", prepare: createHealthyCluster, run: patchAndWait({ server: { snapshotCount: 20_000 } }) },
  {
    name: "a cluster hibernates and resumes",
    prepare: createHealthyCluster,
    run: async (simulation) => {
      simulation.objects.patch("clusters", "x", { spec: { replicas: 0 } });
      const isHibernated = (): boolean =>
        findCondition(simulation.cluster().status?.conditions, "Hibernated")?.status === "True";
      await simulation.runUntil("the cluster is hibernated", isHibernated);
      await patchAndWait({ replicas: 3 })(simulation);
    },
  },
  {
    name: "a backup is taken",
    prepare: createHealthyCluster,
    run: async (simulation) => {
      simulation.objects.create("backups", etcdBackup());
      await simulation.runUntil("it is verified", () => phaseOf(simulation, "backups", "b") === "Verified");
    },
  },
  {
    name: "a schedule takes backups, and deletes old ones",
    prepare: createHealthyCluster,
    run: async (simulation) => {
      simulation.objects.create("schedules", etcdBackupSchedule({ retention: { keepLast: 1 } }));
      const isTaken = (count: number): boolean =>
        simulation.environment.jobs.snapshotsUploaded === count &&
        simulation.environment.jobs.stores.snapshots.size === 1 &&
        simulation.objects.list("backups").length === 1 &&
        simulation.objects
          .list("backups")
          .every((backup) => phaseOf(simulation, "backups", backup.metadata.name) === "Verified");
      for (const count of [1, 2]) {
        await simulation.runUntil("the schedule is reconciled", () => true);
        simulation.passTime(HOUR_MS);
        await simulation.runUntil(`backup ${String(count)} is taken`, () => isTaken(count));
      }
    },
  },
  {
    name: "a backup is restored into another cluster",
    prepare: async (simulation) => {
      await createHealthyCluster(simulation, { ...SPEC, replicas: 1 });
      simulation.objects.create("backups", etcdBackup());
      await simulation.runUntil("it is verified", () => phaseOf(simulation, "backups", "b") === "Verified");
    },
    run: async (simulation) => {
      simulation.objects.create("restores", etcdRestore({ template: SPEC }));
      const isRestored = (): boolean =>
        phaseOf(simulation, "restores", "r") === "Completed" && isClusterHealthy(simulation, "y");
      await simulation.runUntil("it is restored", isRestored);
    },
  },
  {
    name: "the newest backup of a cluster is restored into another one",
    prepare: async (simulation) => {
      await createHealthyCluster(simulation, { ...SPEC, replicas: 1 });
      simulation.objects.create("backups", etcdBackup());
      await simulation.runUntil("it is verified", () => phaseOf(simulation, "backups", "b") === "Verified");
    },
    run: async (simulation) => {
      const latest = { storeRef: { name: "s" }, clusterName: "x" };
      simulation.objects.create("restores", etcdRestore({ source: { latest }, template: { ...SPEC, replicas: 1 } }));
      const isRestored = (): boolean =>
        phaseOf(simulation, "restores", "r") === "Completed" && isClusterHealthy(simulation, "y");
      await simulation.runUntil("it is restored", isRestored);
    },
  },
  {
    name: "a backup is restored in place",
    prepare: createClusterWithBackup,
    run: async (simulation) => {
      simulation.objects.create("restores", etcdRestore({ clusterName: "x", inPlace: true }));
      const isRestored = (): boolean =>
        phaseOf(simulation, "restores", "r") === "Completed" && isClusterHealthy(simulation);
      await simulation.runUntil("it is restored", isRestored);
    },
  },
  {
    name: "a restore in place fails, and the cluster resumes with its former data",
    prepare: createClusterWithBackup,
    run: async (simulation) => {
      simulation.environment.jobs.isFetchDamaged = true;
      simulation.objects.create("restores", etcdRestore({ clusterName: "x", inPlace: true }));
      const isRolledBack = (): boolean =>
        phaseOf(simulation, "restores", "r") === "Failed" && isClusterHealthy(simulation);
      await simulation.runUntil("the cluster serves its former data", isRolledBack);
      if (simulation.cluster().status?.life !== undefined) throw new Error("the cluster has a new incarnation");
    },
  },
  {
    name: "a disk is lost, a member crashes, and the cluster is rebuilt from a backup of the third",
    prepare: async (simulation) => {
      await createHealthyCluster(simulation);
      leaveEntryUnapplied(simulation, "x-2");
      await loseQuorumByCrash(simulation);
    },
    run: async (simulation) => {
      requestRecovery(simulation);
      await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
    },
  },
  {
    name: "a cluster is deleted by mistake, and its manifest is applied again",
    prepare: async (simulation) => {
      await createHealthyCluster(simulation);
      simulation.objects.delete("clusters", "x");
      const isGone = (): boolean =>
        simulation.objects.list("clusters").length + simulation.objects.list("pods").length === 0;
      await simulation.runUntil("the cluster is gone, and only its claims remain", isGone);
    },
    run: async (simulation) => {
      const [formerUid = ""] = simulation.members.rafts.keys();
      simulation.objects.create("clusters", etcdCluster(SPEC));
      const degradedMessage = (): string =>
        findCondition(simulation.cluster().status?.conditions, "Degraded")?.message ?? "";
      await simulation.runUntil("the status explains how to adopt the volumes", () =>
        degradedMessage().includes(`set spec.bootstrap.adopt to ${formerUid}`),
      );
      simulation.objects.patch("clusters", "x", { spec: { bootstrap: { adopt: formerUid } } });
      await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
      const [raft, ...others] = simulation.members.rafts.values();
      if (others.length > 0 || raft?.membersCreated !== 3)
        throw new Error("the adopted cluster does not have the original members");
      // The leader depends on which member started first, so choose one to make the final state deterministic.
      moveLeader(simulation, 0);
      await simulation.runUntil("x-0 is the leader", () => simulation.cluster().status?.leader === "x-0");
    },
  },
  {
    name: "authentication is enabled and disabled, and a user is created and removed",
    prepare: (simulation) => createHealthyCluster(simulation, { ...SPEC, replicas: 1, tls: { mode: "Required" } }),
    run: async (simulation) => {
      const [raft] = simulation.members.rafts.values();
      const users = (): string => raft?.users.userNames.join() ?? "";
      simulation.objects.create("users", etcdUser({ permissions: [{ access: "Read", everything: true }] }));
      await patchAndWait({ auth: { enabled: true } })(simulation);
      if (users() !== "root,shop" || !isUserReady(simulation)) throw new Error(`the user is not ready: ${users()}`);
      simulation.objects.delete("users", "shop");
      await patchAndWait({ auth: { enabled: false } })(simulation);
      if (users() !== "root" || simulation.objects.find("users", "shop")) throw new Error("the user is still there");
      if (raft?.isAuthEnabled !== false) throw new Error("authentication is still on");
    },
  },
  {
    name: "a cluster is deleted after a final backup",
    prepare: (simulation) =>
      createHealthyCluster(simulation, {
        ...SPEC,
        deletionPolicy: "SnapshotThenDelete",
        finalBackup: { storeRef: { name: "s" } },
      }),
    run: async (simulation) => {
      simulation.objects.delete("clusters", "x");
      const isGone = (): boolean =>
        simulation.objects.list("clusters").length + simulation.objects.list("claims").length === 0;
      await simulation.runUntil("the cluster and its claims are gone", isGone);
    },
  },
];
