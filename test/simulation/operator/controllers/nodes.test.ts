import { afterEach, beforeEach, expect, test } from "vitest";
import { findCondition } from "#/operator/types/condition.ts";
import { ANNOTATIONS, LABELS } from "#/operator/types/names.ts";
import { NODE_ROLE } from "#/test/support/kubernetes/chart-role.ts";
import { PLAIN } from "#/test/support/operator/operator-objects.ts";
import { createHealthyCluster, isClusterHealthy } from "./scenarios.ts";
import type { SimulatedNodes } from "./simulated-nodes.ts";
import { Simulation } from "./simulation.ts";

const AUTO_REPLACE = { autoReplace: { nodeGoneFor: "10m" } };
const MINUTE_MS = 60_000;

let simulation: Simulation;
let nodes: SimulatedNodes;

beforeEach(async () => {
  simulation = await Simulation.start();
  ({ nodes } = simulation.environment);
});
afterEach(() => simulation.stop());

/** Adds one node for each letter of `zones`, and creates a cluster on them. */
async function createCluster(zones = "abcd", spec: object = {}): Promise<void> {
  for (const [index, zone] of zones.split("").entries()) nodes.add(`n${String(index)}`, zone);
  await createHealthyCluster(simulation, { replicas: 3, ...PLAIN, ...spec });
}

async function wait(ms: number): Promise<void> {
  await simulation.settle();
  simulation.passTime(ms);
  await simulation.settle();
}

function loseNodeOf(pod: string): string {
  const node = nodes.of(pod);
  nodes.powerOff(node);
  nodes.markUnreachable(node);
  return node;
}

const condition = (type: string) => findCondition(simulation.cluster().status?.conditions, type);
const claimUid = (pod: string) => simulation.objects.get("claims", `data-${pod}`).metadata.uid;
const untilHealthy = () => simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
const requestRenewal = (pod: string) =>
  simulation.objects.patch("claims", `data-${pod}`, { metadata: { annotations: { [ANNOTATIONS.renew]: "true" } } });
const eventReasons = () => simulation.objects.list("events").map((event) => event["reason"]);
const podsInService = () =>
  simulation.objects
    .list("pods")
    .flatMap(({ metadata }) => (metadata.labels?.[LABELS.serving] === "true" ? [metadata.name] : []))
    .toSorted();

test("the status leads from a dead node to its fencing, and then to a new member", async () => {
  await createCluster();
  const node = loseNodeOf("x-1");
  simulation.objects.delete("pods", "x-1");
  await simulation.settle();
  expect(condition("Degraded")).toMatchObject({ status: "True", reason: "NodeUnreachable" });
  expect(condition("Degraded")?.message).toContain(`kubectl taint node ${node} node.kubernetes.io/out-of-service`);
  nodes.fence(node);
  await simulation.settle();
  expect(condition("Degraded")?.message).toContain(`kubectl delete node ${node}`);
  nodes.delete(node);
  await wait(60 * MINUTE_MS);
  expect(condition("Degraded")).toMatchObject({ status: "True", reason: "NodeGone" });
  expect(condition("Degraded")?.message).toContain("kubectl delete pvc/data-x-1 pod/x-1 --wait=false");
  simulation.objects.delete("claims", "data-x-1");
  simulation.objects.delete("pods", "x-1");
  await untilHealthy();
  for (const permission of NODE_ROLE) expect(simulation.kube.requestedPermissions).toContain(permission);
});

test.each(["x-1", "x-2"])(
  "a renewal of %s names the dead node of x-1 at once, and continues after its fencing",
  async (pod) => {
    await createCluster();
    const node = loseNodeOf("x-1");
    requestRenewal(pod);
    await simulation.settle();
    expect(condition("Ready")?.reason).toBe("RenewalBlocked");
    expect(condition("Ready")?.message).toContain(`kubectl taint node ${node} `);
    const original = claimUid(pod);
    nodes.fence(node);
    requestRenewal("x-1");
    await untilHealthy();
    expect(claimUid(pod)).not.toBe(original);
  },
);

test("a renewal whose new pod finds no node makes the cluster Degraded within a minute", async () => {
  await createCluster("abc");
  nodes.cordon(nodes.of("x-1"));
  requestRenewal("x-1");
  await simulation.runUntil("the pod is pending", () => simulation.cluster().status?.voters === 2);
  await wait(MINUTE_MS / 2);
  expect(condition("Degraded")?.status).toBe("True");
  expect(condition("Degraded")?.message).toMatch(/no node fits.*spec\.scheduling/);
});

test("a rollout waits for the cordoned node of a local volume", async () => {
  await createCluster();
  const node = nodes.of("x-1");
  const { uid } = simulation.objects.get("pods", "x-1").metadata;
  nodes.cordon(node);
  await simulation.settle({ env: [{ name: "TZ", value: "UTC" }] });
  expect(simulation.objects.get("pods", "x-1").metadata.uid).toBe(uid);
  expect(condition("Progressing")?.reason).toBe("RolloutBlocked");
  expect(condition("Progressing")?.message).toContain(`kubectl uncordon ${node}`);
  nodes.cordon(node, false);
  await untilHealthy();
});

test.each([
  ["three zones", "abc", false, undefined],
  ["the only zone", "aaa", false, undefined],
  ["the only node", "a", true, undefined],
  ["one node of two", "aa", true, "MajorityOnOneNode"],
  ["two zones", "aab", false, "MajorityInOneZone"],
  ["one zone of two", "aaab", false, "MajorityInOneZone"],
])("members in %s are Ready, with a warning only if they could be spread", async (_, zones, isShared, reason) => {
  nodes.allowsSharing = isShared;
  await createCluster(zones);
  simulation.objects.delete("pods", "x-1");
  await untilHealthy();
  expect(condition("Ready")?.status).toBe("True");
  expect(condition("MajorityColocated")?.reason).toBe(reason);
  expect(eventReasons().filter((event) => event === "MajorityColocated")).toHaveLength(reason ? 1 : 0);
});

test("autoReplace replaces a member once its Node has been gone for the time, across an operator restart", async () => {
  await createCluster("abcd", AUTO_REPLACE);
  const original = claimUid("x-1");
  nodes.delete(nodes.of("x-1"));
  await wait(8 * MINUTE_MS);
  expect(claimUid("x-1")).toBe(original);
  await simulation.upgrade(simulation.platform.image);
  simulation.passTime(2 * MINUTE_MS);
  const voterCounts = new Set<number | undefined>();
  simulation.beforeReconcile = () => voterCounts.add(simulation.cluster().status?.voters);
  await simulation.settle();
  await simulation.settle();
  expect(isClusterHealthy(simulation)).toBe(true);
  expect([...voterCounts]).toEqual([3]);
  expect(eventReasons()).toEqual(expect.arrayContaining(["NodeGone", "MemberReplaced"]));
});

test("the time of autoReplace starts again if the Node has returned", async () => {
  await createCluster("abcd", AUTO_REPLACE);
  const [original, node] = [claimUid("x-1"), nodes.of("x-1")];
  nodes.delete(node);
  await wait(8 * MINUTE_MS);
  nodes.add(node, "b");
  await untilHealthy();
  nodes.delete(node);
  await wait(8 * MINUTE_MS);
  expect(claimUid("x-1")).toBe(original);
});

test("autoReplace replaces two of five members one after the other", async () => {
  await createCluster("abcdefg", { replicas: 5, ...AUTO_REPLACE });
  const originals = new Map(["x-1", "x-2"].map((pod) => [pod, claimUid(pod)]));
  const isKept = (pod: string): boolean => {
    const metadata = simulation.objects.find("claims", `data-${pod}`)?.metadata;
    return metadata?.uid === originals.get(pod) && metadata?.deletionTimestamp === undefined;
  };
  simulation.disturb = () => {
    const voters = simulation.cluster().status?.members?.filter(({ healthy, role }) => healthy && role !== "Learner");
    if (!isKept("x-1") && !isKept("x-2")) expect(voters?.length).toBeGreaterThanOrEqual(4);
  };
  for (const pod of originals.keys()) nodes.delete(nodes.of(pod));
  await wait(10 * MINUTE_MS);
  await untilHealthy();
});

test.each([
  ["an unreachable node", "Node", () => nodes.fence(loseNodeOf("x-1"))],
  ["a cordoned node", "Node", () => [nodes.cordon(nodes.of("x-1")), simulation.objects.delete("pods", "x-1")]],
  ["a zone without nodes", "Zone", () => nodes.delete(nodes.of("x-1"))],
] as const)("autoReplace leaves a member alone for %s", async (_, tie, fail) => {
  nodes.volumesTiedTo = tie;
  await createCluster("abcd", AUTO_REPLACE);
  const original = claimUid("x-1");
  fail();
  await wait(60 * MINUTE_MS);
  expect(condition("Degraded")?.status).toBe("True");
  expect(claimUid("x-1")).toBe(original);
});

test("without access to nodes, the operator names the pod's node and replaces nothing", async () => {
  for (const permission of NODE_ROLE) simulation.kube.deniedPermissions.add(permission);
  await createCluster("abcd", AUTO_REPLACE);
  const original = claimUid("x-1");
  const node = loseNodeOf("x-1");
  simulation.objects.delete("pods", "x-1");
  await wait(2 * MINUTE_MS);
  expect(condition("Degraded")?.message).toContain(`kubectl taint node ${node} `);
  nodes.delete(node);
  await wait(60 * MINUTE_MS);
  expect(claimUid("x-1")).toBe(original);
});

test("a silent member leaves the Service until Kubernetes has noticed its node's death", async () => {
  await createCluster();
  const node = nodes.of("x-1");
  nodes.powerOff(node);
  await simulation.settle();
  expect(podsInService()).toEqual(["x-0", "x-2"]);
  nodes.markUnreachable(node);
  await simulation.settle();
  expect(podsInService()).toEqual(["x-0", "x-1", "x-2"]);
});

test.each([[["x-1", "x-2"]], [["x-0", "x-1", "x-2"]]])(
  "an operator that is cut off from %j keeps every member in the Service",
  async (pods) => {
    await createCluster();
    simulation.members.hiddenFromOperator.add("x-1");
    await simulation.settle();
    expect(podsInService()).toEqual(["x-0", "x-2"]);
    for (const pod of pods) simulation.members.hiddenFromOperator.add(pod);
    await simulation.settle();
    expect(podsInService()).toEqual(["x-0", "x-1", "x-2"]);
  },
);

test("a local volume that has vanished from its node is named with the command, and is never deleted unasked", async () => {
  await createCluster("abcd", AUTO_REPLACE);
  const [claim, node] = [claimUid("x-1"), nodes.of("x-1")];
  simulation.environment.unmountable.add(claim);
  simulation.objects.delete("pods", "x-1");
  await simulation.settle();
  expect(condition("Degraded")?.message).not.toContain("mount");
  await wait(60 * MINUTE_MS);
  expect(condition("Degraded")?.message).toMatch(
    new RegExp(
      `^x-1 cannot mount its volume on the node ${node} .*does not exist.*kubectl delete pvc/data-x-1 pod/x-1 --wait=false`,
    ),
  );
  expect(claimUid("x-1")).toBe(claim);
  simulation.objects.delete("claims", "data-x-1");
  simulation.objects.delete("pods", "x-1");
  await untilHealthy();
});
