import { findCondition } from "../harness/cluster-under-test.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { Scenario } from "../harness/scenario.ts";

const IDENTITY_OUTPUT =
  "--output=jsonpath={.metadata.uid} {.metadata.ownerReferences} {.metadata.labels} {.spec.selector}";

/**
 * An application already has a ServiceAccount `shop` and a Service `shop-client` when a user creates the EtcdCluster
 * `shop`. The operator must report the conflict and leave the application's objects unchanged.
 */
export const scenario: Scenario = {
  title: "create and delete a cluster whose object names conflict with an application's",
  run: async (test) => {
    await test.apply({ apiVersion: "v1", kind: "ServiceAccount", metadata: { name: "shop" } });
    const spec = { selector: { app: "shop" }, ports: [{ port: 80 }] };
    await test.apply({ apiVersion: "v1", kind: "Service", metadata: { name: "shop-client" }, spec });
    const describeApplicationObjects = (): Promise<readonly string[]> =>
      Promise.all([
        test.kubectl("get", "serviceaccount", "shop", IDENTITY_OUTPUT),
        test.kubectl("get", "service", "shop-client", IDENTITY_OUTPUT),
      ]);
    const before = await describeApplicationObjects();
    await test.applyKvorum("EtcdCluster", "shop", {
      replicas: 1,
      storage: { size: "1Gi" },
      image: { pullPolicy: "Never" },
    });
    const progressing = await waitUntil("the conflict is reported", async () => {
      const { status } = (await test.objects.cluster("shop")) ?? {};
      const condition = findCondition(status?.conditions, "Progressing");
      return condition?.reason === "ForeignObject" ? condition : undefined;
    });
    test.check(
      progressing.message.includes("Service shop-client"),
      `the message names the conflicting object: ${progressing.message}`,
    );
    test.check((await test.objects.pods("shop")).length === 0, "no pod was created");
    await test.kubectl("delete", "etcdcluster", "shop", "--timeout=60s");
    const after = await describeApplicationObjects();
    test.check(before.join() === after.join(), "the application's objects are unchanged");
  },
};
