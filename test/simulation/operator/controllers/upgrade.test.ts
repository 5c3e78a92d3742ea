import { afterEach, beforeEach, expect, test } from "vitest";
import { KubeError } from "#/operator/kube/kube-error.ts";
import { findCondition } from "#/operator/types/condition.ts";
import { LABELS } from "#/operator/types/names.ts";
import { etcdCluster, PLAIN } from "#/test/support/operator/operator-objects.ts";
import { BAD_IMAGE } from "./simulated-environment.ts";
import { Simulation } from "./simulation.ts";

const NAMES = ["x", "y", "z"] as const;
const NEW_IMAGE = "localhost/kvorum:new";

let simulation: Simulation;
/**
 * The clusters that were being upgraded at each pod change. A cluster counts if it had pods of two releases or was
 * missing a pod. Empty lists are omitted.
 */
let upgradingHistory: string[][];

beforeEach(async () => {
  simulation = await Simulation.start();
  upgradingHistory = [];
  simulation.eventsPerReconcile = Infinity;
  for (const name of NAMES) simulation.objects.create("clusters", etcdCluster({ replicas: 3, ...PLAIN }, name));
  await simulation.runUntil("all clusters are bootstrapped", () =>
    NAMES.every((name) => progressingReason(name) === "AsWanted"),
  );
  simulation.eventsPerReconcile = 1;
  simulation.kube.store.onChange(({ resource }) => {
    if (resource !== "v1/pods") return;
    const upgrading = NAMES.filter((name) => {
      const images = imagesOf(name);
      return images.length < 3 || new Set(images).size > 1;
    });
    if (upgrading.length > 0) upgradingHistory.push(upgrading);
  });
});
afterEach(() => simulation.stop());

function progressing(name: string) {
  return findCondition(simulation.cluster(name).status?.conditions, "Progressing");
}

function progressingReason(name: string): string | undefined {
  return progressing(name)?.reason;
}

function imagesOf(name: string): readonly string[] {
  return simulation.objects
    .list("pods")
    .filter(({ metadata }) => metadata.labels?.[LABELS.cluster] === name)
    .map((pod) => (pod["spec"] as { readonly containers: readonly [{ readonly image: string }] }).containers[0].image);
}

function isRunningImage(name: string, image: string): boolean {
  return (
    imagesOf(name).length === 3 &&
    imagesOf(name).every((podImage) => podImage === image) &&
    progressingReason(name) === "AsWanted"
  );
}

/** Returns the clusters whose upgrade has started, in the order in which they started. */
function upgradeOrder(): readonly string[] {
  return [...new Set(upgradingHistory.flat())];
}

test("an upgrade of the operator rolls one cluster at a time", async () => {
  await simulation.upgrade(NEW_IMAGE);
  await simulation.runUntil("all are upgraded", () => NAMES.every((name) => isRunningImage(name, NEW_IMAGE)));
  expect(upgradingHistory.filter((names) => names.length > 1)).toEqual([]);
  expect(upgradeOrder()).toEqual(["x", "y", "z"]);
});

test("a release that cannot start affects only one cluster, and the others report what they are waiting for", async () => {
  await simulation.upgrade(`localhost/${BAD_IMAGE}:new`);
  await simulation.runUntil("the first is stalled", () => progressingReason("x") === "RolloutStalled");
  expect(upgradeOrder()).toEqual(["x"]);
  for (const name of ["y", "z"])
    expect(progressing(name)).toMatchObject({
      status: "True",
      reason: "UpgradeWaiting",
      message: expect.stringContaining("one cluster at a time: waiting for ns/x") as string,
    });
  // Roll back to the old release. Cluster x recovers, and the others are never touched.
  await simulation.upgrade("localhost/kvorum:dev");
  await simulation.runUntil("all clusters are healthy", () =>
    NAMES.every((name) => isRunningImage(name, "localhost/kvorum:dev")),
  );
  expect(upgradeOrder()).toEqual(["x"]);
});

test("a stalled upgrade blocks neither scaling nor an image change in another cluster's spec", async () => {
  await simulation.upgrade(`localhost/${BAD_IMAGE}:new`);
  await simulation.runUntil("the first is stalled", () => progressingReason("x") === "RolloutStalled");
  simulation.objects.patch("clusters", "y", { spec: { replicas: 1 } });
  await simulation.runUntil("y is smaller, with its old pods", () => imagesOf("y").length === 1);
  expect(imagesOf("y")).toEqual(["localhost/kvorum:dev"]);
  simulation.objects.patch("clusters", "z", { spec: { image: { repository: "localhost/other" } } });
  await simulation.runUntil("z is rolled", () => isRunningImage("z", "localhost/other:new"));
  expect(imagesOf("y")).toEqual(["localhost/kvorum:dev"]);
});

test("a paused cluster does not block the upgrade of the others", async () => {
  simulation.objects.patch("clusters", "x", { spec: { paused: true } });
  await simulation.upgrade(NEW_IMAGE);
  await simulation.runUntil(
    "the others are upgraded",
    () => isRunningImage("y", NEW_IMAGE) && isRunningImage("z", NEW_IMAGE),
  );
  expect(upgradeOrder()).toEqual(["y", "z"]);
  simulation.objects.patch("clusters", "x", { spec: { paused: false } });
  await simulation.runUntil("x is upgraded", () => isRunningImage("x", NEW_IMAGE));
});

test("a cluster that cannot make progress does not block the upgrade of the others", async () => {
  let isTemplateRefused = false;
  simulation.kube.refuse = ({ verb, kind, name }) => {
    const belongsToX = kind === "PersistentVolumeClaim" ? name === "data-x-0" : isTemplateRefused && name === "x";
    if (!belongsToX || (verb !== "patch" && verb !== "apply")) return undefined;
    return new KubeError({ kind: "Forbidden" }, "only dynamically provisioned pvc can be resized", { status: 403 });
  };
  // The API server rejects the larger size of x, and later also its new template.
  simulation.objects.patch("clusters", "x", { spec: { storage: { size: "20Gi" } } });
  await simulation.runUntil("the status reports the refusal", () => progressingReason("x") === "ObjectRefused");
  isTemplateRefused = true;
  await simulation.upgrade(NEW_IMAGE);
  await simulation.runUntil(
    "the others are upgraded",
    () => isRunningImage("y", NEW_IMAGE) && isRunningImage("z", NEW_IMAGE),
  );
  expect(upgradeOrder()).toEqual(["y", "z"]);
  isTemplateRefused = false;
  await simulation.runUntil("x is upgraded, too", () => imagesOf("x").every((image) => image === NEW_IMAGE));
  expect(progressingReason("x")).toBe("ObjectRefused");
  expect(upgradingHistory.filter((names) => names.length > 1)).toEqual([]);
});
