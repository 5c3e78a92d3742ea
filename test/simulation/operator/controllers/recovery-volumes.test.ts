import { afterEach, beforeEach, expect, test } from "vitest";
import { findCondition } from "../../../../operator/types/condition.ts";
import type { EtcdBackup } from "../../../../operator/types/backup/etcd-backup.ts";
import { Simulation } from "./simulation.ts";
import { askForRecovery, healthyCluster, isWell, loseQuorumByCrash } from "./situations.ts";

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
  await healthyCluster(simulation);
  await loseQuorumByCrash(simulation);
});
afterEach(() => simulation.stop());

const condition = (type: string) => findCondition(simulation.cluster().status?.conditions, type);
const volumeBackups = () =>
  (simulation.objects.list("backups") as unknown as EtcdBackup[]).filter(({ spec }) => spec.fromVolume === true);
const untilWell = () => simulation.untilAtRest("the cluster is well", () => isWell(simulation));

test("the volume of a member that crashes is backed up between the last pod and the restore; an empty one is not", async () => {
  askForRecovery(simulation);
  await untilWell();
  expect(volumeBackups()).toMatchObject([{ spec: { member: "x-1" }, status: { phase: "Verified", member: "x-1" } }]);
  const order = [/^deleted Pod x-1$/, /^added Job .*-v1-upload$/, /-v1-upload is complete$/, /^added Job x-restore$/];
  const places = order.map((line) => simulation.story.findLastIndex((each) => line.test(each)));
  expect(places).not.toContain(-1);
  expect(places).toEqual(places.toSorted((a, b) => a - b));
  expect(simulation.cluster().status?.lastBackup?.name).toMatch(/-2$/);
});

test("a volume that cannot be read is told, and holds nothing up", async () => {
  const events: object[] = [];
  simulation.kube.store.onChange(({ object }) => void (object.kind === "Event" && events.push(object)));
  simulation.nature.jobs.volumeFailure = "VolumeUnreadable";
  askForRecovery(simulation);
  await untilWell();
  expect(condition("BackupReady")?.message).toMatch(/-v1 failed: block 7 is bad/);
  expect(events).toContainEqual(
    expect.objectContaining({
      reason: "VolumeNotBackedUp",
      regarding: expect.objectContaining({ kind: "EtcdCluster" }) as object,
      note: expect.stringMatching(/the volume of x-1 .*block 7 is bad/) as string,
    }),
  );
});

test.each<readonly [how: string, mend: () => unknown, phases: readonly string[]]>([
  [
    "another attempt",
    () => simulation.objects.patch("clusters", "x", { spec: { recovery: { attempt: 2 } } }),
    ["Failed", "Verified"],
  ],
  ["the deletion of the claim", () => simulation.objects.delete("claims", "data-x-1"), ["Failed"]],
])("a volume whose backup the store refuses stays as it is, until %s", async (_, mend, phases) => {
  const { uid } = simulation.objects.get("claims", "data-x-1").metadata;
  simulation.nature.jobs.volumeFailure = "StoreRefused";
  askForRecovery(simulation);
  await simulation.untilAtRest("it is blocked", () => condition("Progressing")?.reason === "RecoveryBlocked");
  expect(condition("Progressing")?.message).toContain("data-x-1 has no backup");
  expect([...simulation.everObjects.values()]).not.toContain("Job x-restore");
  expect(simulation.objects.get("claims", "data-x-1").metadata.uid).toBe(uid);
  simulation.nature.jobs.volumeFailure = undefined;
  mend();
  await untilWell();
  expect(new Set(volumeBackups().map(({ status }) => status?.phase))).toEqual(new Set(phases));
});
