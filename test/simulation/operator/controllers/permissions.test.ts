import { expect, test } from "vitest";
import { CHART_ROLE } from "../../../support/chart-role.ts";
import { Simulation } from "./simulation.ts";
import { SCENARIOS } from "./scenarios.ts";

/** Permissions that no scenario uses, and why the operator needs each of them. */
const EXTRA_PERMISSIONS: Readonly<Record<string, string>> = {
  "update kvorum.io/etcdclusters/finalizers": "the objects of a cluster hold up its deletion (blockOwnerDeletion)",
  "update kvorum.io/etcdbackups/finalizers": "so do the Jobs of a backup",
  "update kvorum.io/etcdbackupschedules/finalizers": "and the archiver of a schedule",
  ...Object.fromEntries(
    ["get", "create", "patch", "delete"].map((verb) => [
      `${verb} apps/deployments`,
      "a schedule runs an archiver (archive.test.ts)",
    ]),
  ),
  "update kvorum.io/etcdrestores/finalizers": "and the Job that looks for the backup of a restore",
  "update kvorum.io/etcdusers/finalizers": "and the Secret of a user",
  "get kvorum.io/etcdclusters": "a restore looks whose the EtcdCluster is that it finds in its place",
  "get kvorum.io/etcdbackups": "a schedule looks whose the EtcdBackup is that it finds in its place",
  "delete core/pods": "a pod that cannot start is deleted if its budget refuses the eviction (drains.test.ts)",
  "delete apps/statefulsets": "an adoption replaces an orphaned StatefulSet (other-tools.test.ts)",
  "delete core/services":
    "an adoption sets their owner, which OwnerReferencesPermissionEnforcement treats as a deletion",
  "delete core/serviceaccounts": "the same",
  "delete core/configmaps": "the same",
  "get batch/jobs": "a backup looks whose the Job is that it finds in its place",
  "patch core/secrets": "a certificate is renewed",
  "delete core/secrets": "a member has left, or no longer shares a certificate",
  "get core/persistentvolumeclaims": "a restore looks whose the claim is that it finds in its place",
};

test("the operator's role allows what the operator does, and nothing else", async () => {
  const required = new Set(Object.keys(EXTRA_PERMISSIONS));
  for (const { prepare, run } of SCENARIOS) {
    const simulation = await Simulation.start();
    try {
      await prepare(simulation);
      await run(simulation);
      // Disable the disruption budget and the network policy, so that the operator deletes them.
      for (const { metadata } of simulation.objects.list("clusters")) {
        const access = { networkPolicy: "None" };
        const disruption = { podDisruptionBudget: "None" };
        const spec = { disruption, access, storage: { size: "2Gi" }, tls: { mode: "Optional" } };
        simulation.objects.patch("clusters", metadata.name, { spec });
      }
      await simulation.runUntil("that is all", () => true);
      for (const call of simulation.kube.requestedPermissions) required.add(call);
    } finally {
      simulation.stop();
    }
  }
  expect(CHART_ROLE.toSorted()).toEqual([...required].toSorted());
});
