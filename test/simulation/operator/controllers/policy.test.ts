import { afterEach, beforeEach, expect, test } from "vitest";
import { KubeError } from "#/operator/kube/kube-error.ts";
import { mountsPolicy } from "#/operator/resources/pod/policy-mount.ts";
import { findCondition } from "#/operator/types/condition.ts";
import { ANNOTATIONS } from "#/operator/types/names.ts";
import { PLAIN } from "#/test/support/operator/operator-objects.ts";
import { createHealthyCluster, isClusterHealthy } from "./scenarios.ts";
import { Simulation } from "./simulation.ts";
import { NAMESPACE } from "./stored-objects.ts";

const SPEC = { replicas: 1, storage: { size: "1Gi" }, ...PLAIN } as const;
const LIMITS = [{ prefix: "/a/", bytes: "1Mi" }];
const FILE = JSON.stringify({ limits: LIMITS });
const DUPLICATES = [{ prefix: "/b/" }, { prefix: "/b/" }];
const CONFIG = "x-kvorum-policy";

let simulation: Simulation;
/** Every file that the ConfigMap has held, and every reason that the condition has had. */
let files: Set<string>;
let reasons: Set<string | undefined>;

beforeEach(async () => {
  simulation = await Simulation.start();
  [files, reasons] = [new Set(), new Set()];
  simulation.kube.store.onChange(({ object }) => {
    if (object.metadata.name === CONFIG) files.add(object["data"]["policy.json"]);
    if (object.kind === "EtcdCluster")
      reasons.add(findCondition(object["status"]?.conditions, "PolicyApplied")?.reason);
  });
});
afterEach(() => simulation.stop());

const condition = () => findCondition(simulation.cluster().status?.conditions, "PolicyApplied");
const file = () => simulation.objects.find("configMaps", CONFIG)?.["data"]["policy.json"];
const mounts = () => simulation.objects.list("pods").map((pod) => mountsPolicy(pod as never));
const podsCreated = () => simulation.environment.podsCreated;

test("the first entry restarts each member once, and an edit restarts none", async () => {
  await createHealthyCluster(simulation, { ...SPEC, replicas: 3 });
  await simulation.settle({ limits: [], audit: { rules: [] } });
  expect([[...files], [...reasons], podsCreated()]).toEqual([[], [undefined], 3]);
  await simulation.settle({ limits: LIMITS, audit: null });
  expect([file(), mounts(), podsCreated(), condition()?.status]).toEqual([FILE, [true, true, true], 6, "True"]);
  expect(simulation.objects.get("statefulSets", "x").metadata.annotations?.[ANNOTATIONS.rolloutCause]).toBe("Spec");

  simulation.environment.updatesMounts = false;
  await simulation.settle({ audit: { rules: [{ operations: ["Admin"] }] } });
  expect(condition()).toMatchObject({ status: "False", message: expect.stringContaining("waiting for the kubelet") });
  expect(isClusterHealthy(simulation)).toBe(true);
  simulation.environment.updatesMounts = true;
  await simulation.settle();
  expect([podsCreated(), condition()?.status]).toEqual([6, "True"]);
  expect([...reasons]).toEqual([undefined, "PolicyPending", "PolicyLoaded"]);
});

test("an edit restarts no member, even if a grown volume would allow a larger quota", async () => {
  await createHealthyCluster(simulation, { ...SPEC, limits: LIMITS });
  await simulation.settle({ storage: { size: "2Gi" } });
  await simulation.settle({ limits: [{ user: "u", watches: 1 }] });
  expect([podsCreated(), condition()?.status, condition()?.reason]).toEqual([1, "True", "UsersUnidentified"]);
});

test("removing the last entry restarts nothing, and the next rolling update removes the mount and the ConfigMap", async () => {
  await createHealthyCluster(simulation, { ...SPEC, limits: LIMITS });
  simulation.environment.updatesMounts = false;
  await simulation.settle({ limits: null });
  expect(condition()?.reason).toBe("PolicyPending");
  simulation.environment.updatesMounts = true;
  await simulation.settle();
  expect([file(), mounts(), podsCreated(), condition()]).toEqual(["{}", [true], 1, undefined]);
  simulation.beforeReconcile = () => expect(file() === undefined && mounts().includes(true)).toBe(false);
  await simulation.settle({ server: { snapshotCount: 500 } });
  expect([file(), mounts(), podsCreated(), condition()]).toEqual([undefined, [false], 2, undefined]);
});

test("a mistake leaves the previous policy in force, and the cluster still scales", async () => {
  await createHealthyCluster(simulation, { ...SPEC, limits: LIMITS });
  await simulation.settle({ limits: DUPLICATES, replicas: 2 });
  expect([[...files], mounts(), isClusterHealthy(simulation)]).toEqual([[FILE], [true, true], true]);
  expect(condition()).toMatchObject({
    reason: "PolicyInvalid",
    message:
      'spec.limits[1] repeats the prefix "/b/" of limits[0]: merge the two. The previous policy stays in force; see docs/runbooks/access.md#policyinvalid',
  });
});

test("a new cluster with a mistake starts without a policy", async () => {
  await createHealthyCluster(simulation, { ...SPEC, limits: DUPLICATES });
  expect([file(), mounts()]).toEqual([undefined, [false]]);
  expect(condition()?.message).toContain("No policy is in force");
});

test.each([
  ["deleted", () => simulation.objects.delete("configMaps", CONFIG)],
  ["damaged", () => simulation.objects.patch("configMaps", CONFIG, { data: { "policy.json": "limits: 1" } })],
])("a ConfigMap that is %s is repaired, with an empty policy while the spec has a mistake", async (_title, change) => {
  await createHealthyCluster(simulation, { ...SPEC, limits: LIMITS });
  change();
  await simulation.settle();
  expect([file(), podsCreated(), condition()?.status]).toEqual([FILE, 1, "True"]);
  await simulation.settle({ limits: DUPLICATES });
  change();
  await simulation.settle();
  expect([file(), podsCreated()]).toEqual(["{}", 1]);
  expect(condition()?.message).toContain("No policy is in force");
});

test("no pod restarts while its ConfigMap cannot be created again", async () => {
  await createHealthyCluster(simulation, { ...SPEC, limits: LIMITS });
  const refusal = new KubeError({ kind: "Forbidden" }, "exceeded quota", { status: 403 });
  simulation.kube.refuse = ({ name }) => (name === CONFIG ? refusal : undefined);
  simulation.objects.delete("configMaps", CONFIG);
  await simulation.settle({ server: { snapshotCount: 500 } });
  expect([podsCreated(), condition()?.reason]).toEqual([1, "ObjectRefused"]);
  simulation.kube.refuse = () => undefined;
  await simulation.runUntil("the pod has restarted", () => podsCreated() === 2 && isClusterHealthy(simulation));
  expect([mounts(), condition()?.status]).toEqual([[true], "True"]);
});

test("a member that rejects its policy file restarts only with another image", async () => {
  await createHealthyCluster(simulation, { ...SPEC, limits: LIMITS });
  for (const { policy } of simulation.members.processes.values()) policy!.error = "unknown field";
  await simulation.settle({ server: { snapshotCount: 500 } });
  const progressing = findCondition(simulation.cluster().status?.conditions, "Progressing");
  expect([podsCreated(), progressing?.reason]).toEqual([1, "RolloutBlocked"]);
  await simulation.settle({ version: "9.9.9" });
  await simulation.runUntil("the pod has restarted", () => podsCreated() === 2 && isClusterHealthy(simulation));
});

test("another application's ConfigMap is neither mounted nor changed", async () => {
  const metadata = { name: CONFIG, namespace: NAMESPACE };
  simulation.objects.create("configMaps", { metadata, data: { "policy.json": "mine" } });
  await createHealthyCluster(simulation, { ...SPEC, limits: LIMITS });
  expect([file(), mounts(), condition()?.reason]).toEqual(["mine", [false], "ForeignObject"]);
});

test("a hibernated cluster resumes with a policy that was added meanwhile", async () => {
  await createHealthyCluster(simulation, SPEC);
  await simulation.settle({ replicas: 0 });
  await simulation.settle({ limits: LIMITS });
  expect(condition()).toMatchObject({ status: "Unknown", reason: "Hibernated" });
  await simulation.settle({ replicas: 1 });
  expect([podsCreated(), condition()?.status]).toEqual([2, "True"]);
});

test("a StatefulSet that is created again keeps the mount of its pods", async () => {
  await createHealthyCluster(simulation, { ...SPEC, limits: LIMITS });
  await simulation.settle({ limits: null });
  const { uid } = simulation.objects.get("statefulSets", "x").metadata;
  await simulation.settle({ storage: { renewal: "Automatic", generation: 1 } });
  expect(simulation.objects.get("statefulSets", "x").metadata.uid).not.toBe(uid);
  expect([mounts(), podsCreated()]).toEqual([[true], 1]);
});

const LEASE_LIMITS = [...LIMITS, { user: "u", leases: 5 }];

test("the limit on leases stays in force while the image changes", async () => {
  await createHealthyCluster(simulation, { ...SPEC, limits: LEASE_LIMITS });
  await simulation.settle({ version: "9.9.9" });
  expect([[...files], podsCreated()]).toEqual([[JSON.stringify({ limits: LEASE_LIMITS })], 2]);
});
