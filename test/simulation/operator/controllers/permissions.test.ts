import { expect, test } from "vitest";
import { CHART_ROLE } from "#/test/support/kubernetes/chart-role.ts";
import { Simulation } from "./simulation.ts";
import { SCENARIOS } from "./scenarios.ts";

/** Permissions that no scenario uses, and why the operator needs each of them. */
const EXTRA_PERMISSIONS: Readonly<Record<string, string>> = {
  "update kvorum.io/etcdclusters/finalizers": "a cluster's objects set blockOwnerDeletion",
  "update kvorum.io/etcdbackups/finalizers": "a backup's Jobs set blockOwnerDeletion",
  "update kvorum.io/etcdbackupschedules/finalizers": "a schedule's archiver sets blockOwnerDeletion",
  ...Object.fromEntries(
    ["get", "create", "patch", "delete"].map((verb) => [
      `${verb} apps/deployments`,
      "a schedule runs an archiver (archive.test.ts)",
    ]),
  ),
  "update kvorum.io/etcdrestores/finalizers": "the Job that finds a restore's backup sets blockOwnerDeletion",
  "update kvorum.io/etcdusers/finalizers": "a user's Secret sets blockOwnerDeletion",
  "get kvorum.io/etcdclusters": "a restore checks who owns an existing EtcdCluster of the same name",
  "get kvorum.io/etcdbackups": "a schedule checks who owns an existing EtcdBackup of the same name",
  "delete core/pods": "a pod that cannot start is deleted if its budget refuses the eviction (drains.test.ts)",
  "delete apps/statefulsets": "an adoption replaces an orphaned StatefulSet (other-tools.test.ts)",
  "delete core/services":
    "an adoption sets their owner, which OwnerReferencesPermissionEnforcement treats as a deletion",
  "delete core/serviceaccounts": "an adoption sets their owner, as for Services",
  "delete core/configmaps": "an adoption sets their owner, as for Services",
  "get batch/jobs": "a backup checks who owns an existing Job of the same name",
  "patch batch/jobs": "a Job follows spec.inheritedMetadata (inherited-metadata.test.ts)",
  "patch core/secrets": "a certificate is renewed",
  "delete core/secrets": "a member has left, or no longer shares a certificate",
  "get core/persistentvolumeclaims": "a restore checks who owns an existing claim of the same name",
};

test("the operator's role grants exactly the permissions that the operator uses", async () => {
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
      await simulation.runUntil("the simulation settles", () => true);
      for (const call of simulation.kube.requestedPermissions) required.add(call);
    } finally {
      simulation.stop();
    }
  }
  expect(CHART_ROLE.toSorted()).toEqual([...required].toSorted());
});
