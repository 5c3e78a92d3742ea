import { etcdBackup, etcdBackupSchedule, etcdRestore } from "../../../support/operator/operator-objects.ts";
import { createHealthyCluster, isClusterHealthy, type Scenario } from "./scenarios.ts";
import type { Simulation } from "./simulation.ts";

/** Gives the cluster a backup, and a schedule with an archive whose archiver does not run. */
export async function addArchive(simulation: Simulation): Promise<void> {
  simulation.objects.create("backups", etcdBackup());
  simulation.objects.create("schedules", etcdBackupSchedule({ schedule: "@yearly", archive: {} }));
  await simulation.settle();
}

/** Sets the applied and the logged revision of each member's volume. */
export function setVolumes({ environment }: Simulation, ...volumes: readonly (readonly [number, number])[]): void {
  for (const [ordinal, [applied, logged]] of volumes.entries())
    environment.jobs.archives.volumes.set(`data-x-${String(ordinal)}`, { applied, logged });
}

/** Members were killed before they had stored revision 20, which a majority has logged. Revision 21 is uncommitted. */
export const RESTORE_WITH_ARCHIVE: Scenario = {
  name: "a restore in place completes the archive from the logs of killed members, and then rolls back",
  prepare: async (simulation) => {
    await createHealthyCluster(simulation);
    await addArchive(simulation);
    setVolumes(simulation, [12, 15], [14, 21], [13, 20]);
  },
  run: async (simulation) => {
    const { objects, environment } = simulation;
    environment.jobs.isFetchDamaged = true;
    objects.create("restores", etcdRestore({ clusterName: "x", inPlace: true }));
    const isRolledBack = () => objects.get("restores", "r").status?.phase === "Failed" && isClusterHealthy(simulation);
    await simulation.runUntil("the cluster serves its former data", isRolledBack);
    const { revisions, reads } = environment.jobs.archives;
    if ([...revisions.values()].join() !== "20" || reads.length !== 4)
      throw new Error(`the archive ends at [${[...revisions.values()].join()}] after reading [${reads.join()}]`);
    // The schedule's lag depends on how long the run took.
    objects.delete("schedules", "h");
    await simulation.settle();
  },
};
