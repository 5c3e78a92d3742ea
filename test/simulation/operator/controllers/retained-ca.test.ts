import { afterEach, beforeEach, expect, test } from "vitest";
import { isIssuedBy, secretCertificate, secretTrustedCAs } from "#/operator/certificates/secret-data.ts";
import { KubeError } from "#/operator/kube/kube-error.ts";
import { ANNOTATIONS } from "#/operator/types/names.ts";
import { etcdCluster, etcdUser } from "#/test/support/operator/operator-objects.ts";
import { deleteWithCascade, restoredCopy } from "./other-tools.ts";
import { createHealthyCluster, isClusterHealthy } from "./scenarios.ts";
import { Simulation } from "./simulation.ts";

const SPEC = { replicas: 1, storage: { size: "1Gi" } };
const FINAL_BACKUP = { deletionPolicy: "SnapshotThenDelete", finalBackup: { storeRef: { name: "s" } } };

let simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
  simulation.eventsPerReconcile = Infinity;
});
afterEach(() => simulation.stop());

const secrets = () => Object.fromEntries(simulation.objects.list("secrets").map((s) => [s.metadata.name, s.data]));
const isAccepted = (data) =>
  secretTrustedCAs(simulation.readSecret("x-kvorum-member-0")).some((ca) => isIssuedBy(secretCertificate(data), ca));

async function deleteCluster(cascade = "background") {
  const { uid } = simulation.cluster().metadata;
  deleteWithCascade(simulation, "clusters", "x", cascade);
  await simulation.runUntil("the cluster is gone", () => !simulation.objects.find("clusters", "x"));
  return uid;
}

async function adopt(formerUid, spec = SPEC) {
  simulation.objects.create("clusters", etcdCluster({ ...spec, bootstrap: { adopt: formerUid } }));
  await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
}

async function deleteClaims() {
  for (const { metadata } of simulation.objects.list("claims")) simulation.objects.delete("claims", metadata.name);
  await simulation.runUntil("the claims are gone", () => simulation.objects.list("claims").length === 0);
}

/** Gives the Secrets the single owner that b60c2525 gave them. */
function storeAsBefore() {
  for (const { metadata } of simulation.objects.list("secrets"))
    simulation.objects.patch("secrets", metadata.name, {
      metadata: { ownerReferences: metadata.ownerReferences.filter(({ controller }) => controller) },
    });
}

test.each(["background", "foreground"])("after a %s deletion, the CA lasts as long as the volumes", async (cascade) => {
  const spec = { ...SPEC, auth: { enabled: true } };
  await createHealthyCluster(simulation, spec);
  simulation.objects.create("users", etcdUser());
  await simulation.settle();
  const before = secrets();
  await adopt(await deleteCluster(cascade), spec);
  expect([secrets(), simulation.cluster().status.tls.notice]).toEqual([before, undefined]);
  await deleteCluster(cascade);
  await deleteClaims();
  expect(Object.keys(secrets())).toEqual(["shop"]);
});

test.each([
  [{ deletionPolicy: "Delete" }, "background"],
  [{ deletionPolicy: "Delete" }, "foreground"],
  [FINAL_BACKUP, "background"],
  [FINAL_BACKUP, "foreground"],
])("the CA goes with the volumes that %j deletes in the %s", async (policy, cascade) => {
  await createHealthyCluster(simulation, { ...SPEC, ...policy });
  await deleteCluster(cascade);
  expect(secrets()).toEqual({});
});

test("a kept copy that outlasts the final backup keeps the CA", async () => {
  await createHealthyCluster(simulation, { ...SPEC, ...FINAL_BACKUP });
  const copy = restoredCopy(simulation.objects.get("claims", "data-x-0"));
  const metadata = { ...copy.metadata, name: "data-x-2", annotations: { [ANNOTATIONS.keptCopy]: "true" } };
  simulation.objects.create("claims", { ...copy, metadata });
  await simulation.settle();
  await deleteCluster();
  expect(simulation.objects.list("claims").map((claim) => claim.metadata.name)).toEqual(["data-x-2"]);
  expect(secrets()).toHaveProperty("x-kvorum-authority");
});

test.each([
  ["that is paused", { paused: true }, "background"],
  ["that has been reconciled", {}, "foreground"],
])("a stored cluster %s keeps its CA", async (_, spec, cascade) => {
  await createHealthyCluster(simulation, SPEC);
  await simulation.settle(spec);
  storeAsBefore();
  await simulation.upgrade(simulation.platform.image);
  await simulation.settle();
  const before = secrets();
  await adopt(await deleteCluster(cascade));
  expect(secrets()).toEqual(before);
});

test("a refusal to change the Secrets does not block the deletion", async () => {
  await createHealthyCluster(simulation, SPEC);
  storeAsBefore();
  simulation.kube.refuse = ({ kind }) => (kind === "Secret" ? new KubeError({ kind: "Forbidden" }, "no") : undefined);
  await deleteCluster();
  expect(secrets()).toEqual({});
});

test("the CA stays after every volume has been replaced", async () => {
  const spec = { replicas: 3, storage: { size: "1Gi", renewal: "Automatic" } };
  await createHealthyCluster(simulation, spec);
  const claimUids = () => simulation.objects.list("claims").map(({ metadata }) => metadata.uid);
  const [first, connection] = [claimUids(), simulation.readSecret("x-connection")];
  simulation.objects.patch("clusters", "x", { spec: { storage: { generation: 1 } } });
  const isRenewed = () => claimUids().every((uid) => !first.includes(uid)) && isClusterHealthy(simulation);
  await simulation.runUntil("the volumes are new", isRenewed);
  await adopt(await deleteCluster(), { ...spec, storage: { ...spec.storage, generation: 1 } });
  expect(isAccepted(connection)).toBe(true);
});

test("a rotation continues after an adoption, although only the bundles hold the previous CA", async () => {
  await createHealthyCluster(simulation, SPEC);
  const connection = simulation.readSecret("x-connection");
  simulation.objects.delete("secrets", "x-kvorum-authority");
  await simulation.settle();
  const { authorityChange } = simulation.cluster().status.tls;
  await adopt(await deleteCluster());
  expect([isAccepted(connection), authorityChange]).toEqual([true, expect.any(String)]);
  expect(simulation.cluster().status.tls.authorityChange).toBe(authorityChange);
});

test("a cluster that starts empty after the volumes are deleted does not trust the former clients", async () => {
  await createHealthyCluster(simulation, SPEC);
  const connection = simulation.readSecret("x-connection");
  await deleteCluster();
  simulation.objects.create("clusters", etcdCluster(SPEC));
  await simulation.settle();
  simulation.objects.delete("claims", "data-x-0");
  await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
  expect(isAccepted(connection)).toBe(false);
});
