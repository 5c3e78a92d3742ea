import { waitForVerifiedBackup } from "../harness/wait-for-phase.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";

const AS_OPERATOR_FLAG = "--as=system:serviceaccount:kvorum-system:kvorum";

/** Installs the chart as users do. The operator has a Role in each listed namespace, and no permissions elsewhere. */
export const scenario: Scenario = {
  title: "an operator with permissions in only one namespace",
  needsS3: true,
  run: async (test) => {
    await test.operator.watchNamespaces([test.namespace]);
    try {
      await checkPermissions(test);
      const cluster = await test.createCluster("x", { replicas: 3 });
      await cluster.waitUntilSettled(3);
      await test.applyKvorum("EtcdBackup", "b", { clusterRef: { name: "x" }, storeRef: { name: "s3" } });
      test.report(
        `the operator creates a cluster and a backup of revision ${String((await waitForVerifiedBackup(test, "b")).revision)}`,
      );
      await cluster.scale(2);
      test.report(`the operator removes a member in ${await cluster.waitUntilSettled(2)}`);
      await test.checkAllInvariants();
      await checkGuardForAllNamespaces(test);
      await stopWatchingNamespace(test);
    } finally {
      await test.operator.watchNamespaces(undefined);
    }
  },
};

async function checkGuardForAllNamespaces(test: TestCase): Promise<void> {
  await test.operator.watchNamespaces(undefined, true);
  const refusal = await test.refusal("delete", "namespace", test.namespace, "--dry-run=server");
  test.check(
    refusal?.includes("the data of EtcdCluster x") === true,
    `with watchAllNamespaces, the namespace cannot be deleted while it has a cluster: ${String(refusal)}`,
  );
  await test.operator.watchNamespaces([test.namespace]);
}

/**
 * Removes the namespace as docs/operator/install.md describes. First checks that the steps cannot be skipped: the
 * namespace cannot be deleted while the operator watches it, and it cannot be removed from `watchNamespaces` while it
 * contains a cluster.
 */
async function stopWatchingNamespace(test: TestCase): Promise<void> {
  const tryDeleteNamespace = (...flags: readonly string[]) =>
    test.refusal("delete", "namespace", test.namespace, ...flags);
  const isProtected =
    (await tryDeleteNamespace("--dry-run=server"))?.includes("remove it from watchNamespaces") === true;
  test.check(isProtected, "the namespace cannot be deleted while it is in watchNamespaces");
  const upgradeResult = await test.operator.watchNamespaces(["default"]).then(() => "done", String);
  test.check(
    upgradeResult.includes(`EtcdCluster ${test.namespace}/x`),
    "the namespace cannot be removed from watchNamespaces while it has a cluster",
  );
  for (const kind of ["etcdclusters", "etcdbackupstores", "kvorum"])
    await test.kubectl("delete", kind, "--all", "--timeout=100s");
  await test.operator.watchNamespaces(["default"]);
  test.check(
    (await tryDeleteNamespace("--timeout=100s")) === undefined,
    "without Kvorum's objects, the namespace can be removed from watchNamespaces and deleted",
  );
}

async function checkPermissions(test: TestCase): Promise<void> {
  const isAllowed = async (...args: readonly string[]): Promise<boolean> =>
    (await test.refusal("auth", "can-i", AS_OPERATOR_FLAG, ...args)) === undefined;
  test.check(await isAllowed("list", "secrets"), "the operator may read the Secrets of that namespace");
  for (const [verb, resource] of [
    ["get", "secrets"],
    ["list", "secrets"],
    ["create", "statefulsets"],
    ["create", "jobs"],
  ] as const)
    test.check(
      !(await isAllowed(verb, resource, "--namespace=kube-system")),
      `it may not ${verb} ${resource} in another namespace`,
    );
}
