import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { deleteObject } from "#/operator/kube/delete-object.ts";
import { evictPod } from "#/operator/kube/evict-pod.ts";
import { disruptionBudgetKind, podKind } from "#/operator/kube/kinds.ts";
import { clusterKind } from "#/operator/kube/kvorum-kinds.ts";
import type { KubeClient } from "#/operator/kube/kube-client.ts";
import type { DesiredKubeObject } from "#/operator/kube/kube-object.ts";
import { patchStatus } from "#/operator/kube/patch-status.ts";
import { setFinalizer } from "#/operator/kube/set-finalizer.ts";
import { setCondition } from "#/operator/types/condition.ts";
import type { EtcdCluster } from "#/operator/types/cluster/etcd-cluster.ts";
import { KubeHarness, target } from "#/test/support/fake-kube/kube-harness.ts";

type Pod = NonNullable<(typeof podKind)["objects"]>;

let harness: KubeHarness;
let client: KubeClient;
let live: EtcdCluster;
let cachedObjects: EtcdCluster[];
const cache = { remember: (object: EtcdCluster): void => void cachedObjects.push(object) };
const clusterTarget = target("kvorum.io/v1alpha1/etcdclusters", "a", "db");
const otherWriter = { manager: "somebody", isStatus: false };

beforeEach(async () => {
  harness = await KubeHarness.start();
  client = harness.client();
  cachedObjects = [];
  live = await client.create(clusterKind, { metadata: { namespace: "a", name: "db" }, spec: {} });
});
afterEach(() => harness.stop());

/** Returns the number of API writes, excluding the one that created the cluster. */
const writeCount = () => harness.kube.writes.length - 1;

describe("a status", () => {
  const conditions = setCondition([], { type: "Available", status: "True", reason: "Serving", message: "" }, 1, 0);
  const status = { replicas: 3, conditions, leader: "db-1" };

  test("a status is written only if it has changed", async () => {
    live = await patchStatus(client, clusterKind, live, status, cache);
    expect(live.status).toEqual(status);
    expect(cachedObjects).toEqual([live]);
    expect(await patchStatus(client, clusterKind, live, { clusterID: undefined, ...status }, cache)).toBe(live);
    expect(writeCount()).toBe(1);
  });

  test("a status write removes the fields that the new status omits", async () => {
    live = await patchStatus(client, clusterKind, live, status, cache);
    live = await patchStatus(client, clusterKind, live, { replicas: 3 }, cache);
    expect(live.status).toEqual({ replicas: 3 });
  });

  test("a status is not written if the object has changed since it was read", async () => {
    harness.kube.store.mergePatch(clusterTarget, { spec: { replicas: 5 } }, otherWriter);
    await expect(patchStatus(client, clusterKind, live, status, cache)).rejects.toMatchObject({
      fault: { kind: "Conflict" },
    });
    expect(harness.kube.store.get(clusterTarget)["status"]).toBeUndefined();
    expect(cachedObjects).toEqual([]);
  });

  test("a status is never written to another object of the same name", async () => {
    harness.kube.store.delete(clusterTarget, {});
    await client.create(clusterKind, { metadata: { namespace: "a", name: "db" }, spec: {} });
    await expect(patchStatus(client, clusterKind, live, status, cache)).rejects.toMatchObject({
      fault: { kind: "Conflict" },
    });
  });

  test("a status write whose response was lost fails with a conflict, so that the caller reads the object again", async () => {
    harness.kube.fail(({ verb }) => (verb === "patch" ? { kind: "lost-answer" } : undefined), 1);
    const written = patchStatus(client, clusterKind, live, status, cache);
    await expect(harness.advanceUntilSettled(written)).rejects.toMatchObject({ fault: { kind: "Conflict" } });
    expect(harness.kube.store.get(clusterTarget)["status"]).toEqual(status);
  });
});

describe("a finalizer", () => {
  test("a finalizer is added once and removed, without affecting other finalizers", async () => {
    const finalizer = { name: "kvorum.io/cluster", isDesired: true };
    harness.kube.store.mergePatch(clusterTarget, { metadata: { finalizers: ["theirs"] } }, otherWriter);
    live = await client.get(clusterKind, { namespace: "a", name: "db" });
    live = await setFinalizer(client, clusterKind, live, finalizer, cache);
    expect(await setFinalizer(client, clusterKind, live, finalizer, cache)).toBe(live);
    expect(live.metadata.finalizers).toEqual(["theirs", "kvorum.io/cluster"]);
    expect(writeCount()).toBe(1);
    live = await setFinalizer(client, clusterKind, live, { ...finalizer, isDesired: false }, cache);
    expect(live.metadata.finalizers).toEqual(["theirs"]);
  });

  test("removing the last finalizer from a deleted object does not put the object back into the cache", async () => {
    const finalizer = { name: "kvorum.io/cluster", isDesired: true };
    await setFinalizer(client, clusterKind, live, finalizer, cache);
    harness.kube.store.delete(clusterTarget, {});
    live = await client.get(clusterKind, { namespace: "a", name: "db" });
    cachedObjects = [];
    await setFinalizer(client, clusterKind, live, { ...finalizer, isDesired: false }, cache);
    expect(cachedObjects).toEqual([]);
  });

  test("a finalizer is not added to an object that has changed since it was read", async () => {
    harness.kube.store.mergePatch(clusterTarget, { metadata: { finalizers: ["theirs"] } }, otherWriter);
    const set = setFinalizer(client, clusterKind, live, { name: "kvorum.io/cluster", isDesired: true }, cache);
    await expect(set).rejects.toMatchObject({ fault: { kind: "Conflict" } });
    expect(harness.kube.store.get(clusterTarget).metadata.finalizers).toEqual(["theirs"]);
  });

  test("if the object does not exist, removing a finalizer succeeds and adding one fails", async () => {
    const finalizer = { name: "kvorum.io/cluster", isDesired: true };
    live = await setFinalizer(client, clusterKind, live, finalizer, cache);
    harness.kube.store.mergePatch(clusterTarget, { metadata: { finalizers: [] } }, otherWriter);
    harness.kube.store.delete(clusterTarget, {});
    expect(await setFinalizer(client, clusterKind, live, { ...finalizer, isDesired: false }, cache)).toBe(live);
    const anotherFinalizer = { name: "another", isDesired: true };
    await expect(setFinalizer(client, clusterKind, live, anotherFinalizer, cache)).rejects.toMatchObject({
      fault: { kind: "NotFound" },
    });
  });
});

const podTarget = target("v1/pods", "a", "db-0");
const createPod = () => client.create(podKind, { metadata: { namespace: "a", name: "db-0" } });
const modifyPod = () => harness.kube.store.mergePatch(podTarget, { metadata: { labels: { x: "y" } } }, otherWriter);

describe("a deletion", () => {
  test("a deletion removes the observed object", async () => {
    await deleteObject(client, podKind, await createPod(), "unchanged");
    expect(harness.kube.store.find(podTarget)).toBeUndefined();
  });

  test("a deletion succeeds if the object is already deleted", async () => {
    const pod = await createPod();
    harness.kube.store.delete(podTarget, {});
    await expect(deleteObject(client, podKind, pod, "unchanged")).resolves.toBeUndefined();
  });

  test("a deletion does not remove another object with the same name", async () => {
    const pod = await createPod();
    harness.kube.store.delete(podTarget, {});
    await createPod();
    await expect(deleteObject(client, podKind, pod, "same-object")).rejects.toMatchObject({
      fault: { kind: "Conflict" },
    });
    expect(harness.kube.store.find(podTarget)).toBeDefined();
  });

  test("a deletion does not remove a modified object if the caller requires it to be unchanged", async () => {
    const pod = await createPod();
    modifyPod();
    await expect(deleteObject(client, podKind, pod, "unchanged")).rejects.toMatchObject({
      fault: { kind: "Conflict" },
    });
    await deleteObject(client, podKind, pod, "same-object");
    expect(harness.kube.store.find(podTarget)).toBeUndefined();
  });

  test("a deletion throws for an object without a UID", async () => {
    const podWithoutUid = { apiVersion: "v1", kind: "Pod", metadata: { namespace: "a", name: "db-0" } } as Pod;
    await expect(deleteObject(client, podKind, podWithoutUid, "unchanged")).rejects.toThrow("its UID is unknown");
  });
});

const createBudget = (minAvailable: number) =>
  client.create(disruptionBudgetKind, {
    metadata: { namespace: "a", name: "db" },
    spec: { minAvailable, selector: { matchLabels: {} }, unhealthyPodEvictionPolicy: "IfHealthyBudget" },
  } as DesiredKubeObject);

describe("an eviction", () => {
  test("an eviction removes the observed pod", async () => {
    expect(await evictPod(client, await createPod())).toBeUndefined();
    expect(harness.kube.store.find(podTarget)).toBeUndefined();
  });

  test("an eviction that a disruption budget blocks returns the server's message without retrying", async () => {
    await createBudget(1);
    const pod = await createPod();
    expect(await evictPod(client, pod)).toContain("would violate the pod's disruption budget");
    expect(harness.kube.store.find(podTarget)).toBeDefined();
    expect(harness.kube.callsOf("create").filter(({ subresource }) => subresource === "eviction")).toHaveLength(1);
  });

  test("an eviction succeeds if the pod is already deleted, and does not remove another pod with the same name", async () => {
    const pod = await createPod();
    harness.kube.store.delete(podTarget, {});
    expect(await evictPod(client, pod)).toBeUndefined();
    await createPod();
    await expect(evictPod(client, pod)).rejects.toMatchObject({ fault: { kind: "Conflict" } });
  });
});
