import { afterEach, beforeEach, expect, test } from "vitest";
import { ANNOTATIONS } from "#/operator/types/names.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { createHealthyCluster, isClusterHealthy, loseQuorum, requestRecovery } from "./scenarios.ts";
import { Simulation } from "./simulation.ts";
import {
  addStandby,
  createFirstSite,
  createSharedCa,
  createSite,
  requestSwitchover,
  waitForRoles,
} from "./two-sites.ts";

const SPEC = { replicas: 1, storage: { size: "1Gi" } };
const REQUESTS = { cpu: "100m", memory: "256Mi" };
const NEW = { retention: "1h", requests: REQUESTS };
const STORED = { retention: undefined, requests: undefined };

let simulation;
/** Every retention that any pod has had. */
let retentions;
beforeEach(async () => {
  simulation = await Simulation.start();
  retentions = new Set();
  simulation.kube.store.onChange(() => {
    for (const { metadata } of simulation.objects.list("pods"))
      if (/^[xy]-\d$/.test(metadata.name)) retentions.add(settingsOfPod(metadata.name).retention);
  });
});
afterEach(() => simulation.stop());

function settingsOfPod(name = "x-0") {
  const [{ command, resources }] = simulation.objects.get("pods", name).spec.containers;
  const retention = command.find((flag) => flag.startsWith("--auto-compaction-retention="))?.split("=")[1];
  return { retention, requests: resources?.requests };
}

const waitUntilHealthy = () => simulation.runUntil("x is healthy", () => isClusterHealthy(simulation));
const risks = () => simulation.cluster().status.risks.map(({ reason }) => reason);

/** Leaves x as an operator without these defaults would have created it. */
async function storeWithoutDefaults() {
  simulation.objects.setStatus("clusters", "x", { defaults: null, settings: null });
  await simulation.runUntil("its pods have restarted", () => {
    const names = simulation.objects.list("pods").map(({ metadata }) => metadata.name);
    return names.every((name) => settingsOfPod(name).retention === undefined) && isClusterHealthy(simulation);
  });
  retentions.clear();
}

async function deleteCluster() {
  const { uid } = simulation.cluster().metadata;
  simulation.objects.delete("clusters", "x");
  await simulation.runUntil("x is gone", () => simulation.objects.list("pods").length === 0);
  return uid;
}

async function adopt(uid) {
  simulation.objects.create("clusters", etcdCluster(SPEC));
  await simulation.runUntil("x has a status", () => simulation.cluster().status?.settings !== undefined);
  simulation.objects.patch("clusters", "x", { spec: { bootstrap: { adopt: uid } } });
  await waitUntilHealthy();
}

test("a new cluster compacts and has requests, without a restart, and its status says so", async () => {
  await createHealthyCluster(simulation, SPEC);
  expect([settingsOfPod(), simulation.environment.podsCreated]).toEqual([NEW, 1]);
  expect(simulation.cluster().status.settings).toMatchObject({
    autoCompaction: { retention: "1h" },
    requests: REQUESTS,
  });
  expect(risks()).toEqual(["NoBackupSchedule", "FewMembers", "NoAuthentication", "NoMemoryLimit"]);
});

test("0s turns the compaction off, and removing it brings the default back", async () => {
  await createHealthyCluster(simulation, { ...SPEC, server: { autoCompaction: { retention: "0s" } } });
  expect([...retentions]).toEqual(["0s"]);
  await simulation.settle({ server: { autoCompaction: null } });
  expect(settingsOfPod()).toEqual(NEW);
});

test("the requests yield to a LimitRange that would refuse them, also to a later one", async () => {
  const limitRange = (name, limit) =>
    simulation.objects.create("limitRanges", { metadata: { name }, spec: { limits: [limit] } });
  limitRange("memory", { type: "Container", default: { memory: "200Mi" }, defaultRequest: { memory: "200Mi" } });
  await createHealthyCluster(simulation, SPEC);
  expect(settingsOfPod().requests).toEqual({ cpu: "100m" });
  limitRange("cpu", { type: "Pod", min: { cpu: "1" } });
  await simulation.settle();
  expect(settingsOfPod().requests).toEqual({ cpu: "1000m" });
});

test("a stored cluster gets no default from an upgrade, a new StatefulSet or a recovery", async () => {
  await createHealthyCluster(simulation);
  await storeWithoutDefaults();
  await simulation.upgrade("localhost/kvorum:next");
  await simulation.settle({ replicas: 0 });
  simulation.objects.delete("statefulSets", "x");
  await simulation.settle({ replicas: 3 });
  await loseQuorum(simulation);
  requestRecovery(simulation);
  await waitUntilHealthy();
  expect([settingsOfPod(), [...retentions]]).toEqual([STORED, [undefined]]);
  expect(risks()).toEqual(expect.arrayContaining(["NoCompaction", "NoRequests"]));
});

test("removing the compaction from a stored cluster's spec turns it off", async () => {
  await createHealthyCluster(simulation, SPEC);
  await storeWithoutDefaults();
  await simulation.settle({ server: { autoCompaction: { mode: "Periodic", retention: "5m" } } });
  await simulation.settle({ server: { autoCompaction: null } });
  expect(settingsOfPod()).toEqual(STORED);
});

test("an adopted cluster keeps the retention that it had, its requests and its defragmentation", async () => {
  await createHealthyCluster(simulation, { ...SPEC, server: { autoCompaction: { retention: "720h" } } });
  await adopt(await deleteCluster());
  expect([settingsOfPod(), [...retentions]]).toEqual([{ ...NEW, retention: "720h" }, ["720h"]]);
  expect(simulation.cluster().status.settings.defragment).toBe("Automatic");
});

test("a cluster that is adopted from volumes without that record compacts nothing", async () => {
  await createHealthyCluster(simulation, SPEC);
  const uid = await deleteCluster();
  const annotations = { [ANNOTATIONS.retention]: null, [ANNOTATIONS.defaultRequests]: null };
  simulation.objects.patch("claims", "data-x-0", { metadata: { annotations } });
  retentions.clear();
  await adopt(uid);
  expect([settingsOfPod(), [...retentions]]).toEqual([STORED, [undefined]]);
});

test("the standby of a stored cluster never compacts, and can switch over", async () => {
  await createFirstSite(simulation, SPEC);
  await storeWithoutDefaults();
  await addStandby(simulation, SPEC);
  requestSwitchover(simulation, "y", 1);
  await waitForRoles(simulation, "Standby,Primary");
  expect([...retentions]).toEqual([undefined]);
});

test.each([
  [{ retention: "1h30m" }, "90m"],
  [{ mode: "Revision", retention: "1000" }, "1000"],
])("a standby takes its primary's compaction %j", async (autoCompaction, retention) => {
  await createFirstSite(simulation, { ...SPEC, server: { autoCompaction } });
  await addStandby(simulation, SPEC);
  expect(settingsOfPod("y-0").retention).toBe(retention);
  requestSwitchover(simulation, "y", 1);
  await waitForRoles(simulation, "Standby,Primary");
});

test("both sites of a new pair compact", async () => {
  await createSharedCa(simulation);
  simulation.eventsPerReconcile = 4;
  for (const name of ["x", "y"]) createSite(simulation, name, SPEC);
  await waitForRoles(simulation, "Primary,Standby");
  expect([...retentions]).toEqual(["1h"]);
});
