import { afterEach, beforeEach, expect, test } from "vitest";
import { KubeError } from "../../../../operator/kube/kube-error.ts";
import { findCondition } from "../../../../operator/types/condition.ts";
import {
  BUCKET,
  etcdBackup,
  etcdBackupSchedule,
  etcdBackupStore,
  etcdRestore,
  VOLUME,
} from "../../../support/operator/operator-objects.ts";
import { addArchive, setVolumes } from "./archive-scenarios.ts";
import { collectEvents } from "./other-tools.ts";
import { createHealthyCluster, isClusterHealthy, loseQuorumByCrash, requestRecovery } from "./scenarios.ts";
import { flagValue } from "./simulated-jobs.ts";
import { Simulation } from "./simulation.ts";

let simulation, archives, events, jobs, clusterId;

beforeEach(async () => {
  simulation = await Simulation.start();
  await createHealthyCluster(simulation);
  ({ archives } = simulation.environment.jobs);
  clusterId = simulation.cluster().status.clusterID;
  events = collectEvents(simulation);
  jobs = [];
  simulation.kube.store.onChange(({ type, object }) => {
    if (type === "ADDED" && object.kind === "Job" && object.metadata.name === "x-archive") jobs.push(object);
  });
  setVolumes(simulation, [12, 12], [20, 20], [20, 20]);
});
afterEach(() => simulation.stop());

const restoreStatus = (name = "r") => simulation.objects.get("restores", name).status;
const archivedCondition = (name = "r") => findCondition(restoreStatus(name).conditions, "PreviousDataArchived");
const warnings = () => events.filter((event) => event.startsWith("ArchiveIncomplete"));
const commandOf = (job) => job.spec.template.spec.containers[0].command;
const requestRestore = (name = "r") =>
  simulation.objects.create("restores", etcdRestore({ clusterName: "x", inPlace: true }, name));
const untilRestored = (name = "r") =>
  simulation.runUntil("it is restored", () => restoreStatus(name)?.phase === "Completed");

function restore(name = "r") {
  requestRestore(name);
  return untilRestored(name);
}

/** Runs a few rounds, all at the given time after `sinceMs`. */
async function runAt(sinceMs, elapsedMs) {
  for (let round = 0; round < 3; round++) {
    simulation.clock.nowMs = sinceMs + elapsedMs;
    simulation.passTime(0);
    await simulation.runRound();
  }
}

test("appends the most advanced member's writes after the pods have stopped and before any volume changes", async () => {
  await addArchive(simulation);
  simulation.trace.length = 0;
  await restore();
  expect(restoreStatus().message).toMatch(/The archive has the previous data up to revision 20$/);
  expect([archivedCondition().status, archives.reads, warnings()]).toEqual(["True", ["data-x-0", "data-x-1"], []]);
  expect(flagValue(commandOf(jobs[0]), "cluster-id")).toBe(clusterId);
  const { trace } = simulation;
  expect(trace.findLastIndex((entry) => /^deleted Pod x-\d$/.test(entry))).toBeLessThan(
    trace.indexOf("added Job x-archive"),
  );
  expect(trace.lastIndexOf("deleted Job x-archive")).toBeLessThan(trace.indexOf("added Job x-restore"));
});

test.each([
  ["no archive", {}],
  ["a suspended archive", { archive: {}, suspend: true }],
  ["an archive on a volume that is not shared", { archive: {}, storeRef: { name: "v" } }],
])("a cluster with %s gets no Job and no record", async (_name, spec) => {
  simulation.objects.create("stores", etcdBackupStore(VOLUME, "v"));
  simulation.objects.create("backups", etcdBackup());
  simulation.objects.create("schedules", etcdBackupSchedule({ schedule: "@yearly", ...spec }));
  await restore();
  expect([jobs, simulation.cluster().status.archiveTail, archivedCondition()]).toEqual([[], undefined, undefined]);
});

test("completes each store once, with its key and its volume, although another store fails", async () => {
  await addArchive(simulation);
  const { objects } = simulation;
  const shared = { metadata: { name: "backups" }, spec: { accessModes: ["ReadWriteMany"] } };
  objects.create("claims", { kind: "PersistentVolumeClaim", ...shared });
  objects.create("stores", etcdBackupStore({ ...VOLUME, encryption: { keySecretRef: { name: "key" } } }, "v"));
  objects.create("stores", etcdBackupStore({ s3: { ...BUCKET.s3, bucket: "down", prefix: "" } }, "down"));
  for (const name of ["s", "v", "down", "gone"])
    objects.create("schedules", etcdBackupSchedule({ schedule: "@yearly", archive: {}, storeRef: { name } }, name));
  archives.failures.set("s3://down", "StoreRefused");
  await restore();
  expect(simulation.cluster().status.archiveTail.archives).toMatchObject([
    { store: "down", outcome: "StoreFailed" },
    { store: "gone", outcome: "StoreFailed" },
    { store: "s", outcome: "Complete", revision: 20 },
    { store: "v", outcome: "Complete", revision: 20 },
  ]);
  expect([jobs.length, warnings().length, archivedCondition().reason]).toEqual([5, 2, "StoreFailed"]);
  expect(flagValue(commandOf(jobs.at(-1)), "encryption-key-file")).not.toBe("");
  const { volumeMounts } = jobs.at(-1).spec.template.spec.containers[0];
  const isReadOnly = (name) => volumeMounts.find((mount) => mount.name === name).readOnly === true;
  expect([isReadOnly("backups"), isReadOnly("data")]).toEqual([false, true]);
});

test.each([
  ["Compacted", () => (archives.compactRevision = 11), "the history after revision 9 is compacted"],
  [
    "Unconfirmed",
    () => archives.failures.set("data-x-1", "VolumeUnreadable").set("data-x-2", "Foreign"),
    "(data-x-1: the cause; data-x-2: the cause)",
  ],
])("reports the outcome %s in an event and in the EtcdRestore, and restores", async (reason, prepare, text) => {
  await addArchive(simulation);
  prepare();
  await restore();
  const message = expect.stringContaining(text);
  expect(archivedCondition()).toMatchObject({ status: "False", reason, message });
  expect([restoreStatus().message, ...warnings()]).toEqual([message, message]);
});

test("reads the third volume if the node of a Job dies, and removes the pod that would keep the claim", async () => {
  await addArchive(simulation);
  simulation.environment.jobs.losesNode = /x-archive/;
  await restore();
  expect([archivedCondition().status, archives.reads]).toEqual(["True", ["data-x-1", "data-x-2"]]);
  expect(simulation.objects.list("pods").filter(({ spec }) => spec.nodeName === "dead")).toEqual([]);
});

test.each([
  ["Unschedulable", 180_000, "Complete"],
  ["Running", 900_000, "TimedOut"],
])("waits for a Job that stays %s for %i ms, and then continues", async (state, limitMs, reason) => {
  await addArchive(simulation);
  archives.stuckAs = state;
  requestRestore();
  await simulation.runUntil("a Job exists", () => jobs.length > 0);
  const pod = simulation.objects.get("pods", "x-archive-abcde");
  const sinceMs = Date.parse((state === "Running" ? jobs[0] : pod).metadata.creationTimestamp);
  await runAt(sinceMs, limitMs - 1000);
  expect(simulation.cluster().status.archiveTail).toBeUndefined();
  expect(restoreStatus().message).toContain("is appending the last writes on data-x-0");
  await runAt(sinceMs, limitMs);
  expect(simulation.cluster().status.archiveTail).toBeDefined();
  archives.stuckAs = undefined;
  await untilRestored();
  expect(archivedCondition().reason).toBe(reason);
});

test("continues without the Job if the API server still refuses it after three minutes", async () => {
  await addArchive(simulation);
  const refusal = new KubeError({ kind: "Forbidden" }, "a policy forbids it", { status: 403 });
  simulation.kube.refuse = ({ kind, name }) => (kind === "Job" && name === "x-archive" ? refusal : undefined);
  requestRestore();
  await simulation.runUntil("it is refused", () => events.some((event) => event.includes("a policy forbids it")));
  const sinceMs = Date.parse(simulation.cluster().status.operation.startedAt);
  await runAt(sinceMs, 179_000);
  expect(warnings()).toEqual([]);
  await runAt(sinceMs, 180_000);
  expect(warnings()).toEqual([expect.stringContaining("a policy forbids it")]);
  await untilRestored();
  expect(archivedCondition().status).toBe("False");
});

test("a rollback deletes a running Job, and the next restore starts again", async () => {
  await addArchive(simulation);
  simulation.beforeReconcile = () => void (archives.reads.length > 0 && (archives.stuckAs = "Running"));
  requestRestore();
  await simulation.runUntil("the second Job runs", () => jobs.length === 2);
  simulation.objects.delete("restores", "r");
  await simulation.runUntil("it has rolled back", () => isClusterHealthy(simulation));
  expect([simulation.cluster().status.clusterID, simulation.objects.find("jobs", "x-archive")]).toEqual([
    clusterId,
    undefined,
  ]);
  [simulation.beforeReconcile, archives.stuckAs] = [undefined, undefined];
  setVolumes(simulation, [30, 30], [25, 25], [30, 30]);
  await restore("again");
  expect(restoreStatus("again").message).toMatch(/up to revision 30$/);
});

test("a recovery appends what the remaining volumes have", async () => {
  await addArchive(simulation);
  await loseQuorumByCrash(simulation);
  archives.failures.set("data-x-0", "VolumeEmpty");
  requestRecovery(simulation);
  await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
  expect(simulation.cluster().status.archiveTail).toMatchObject({
    clusterID: clusterId,
    archives: [{ revision: 20, outcome: "Complete" }],
  });
});
