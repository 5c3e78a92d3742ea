import { Client } from "../../../server/client/client.ts";
import { waitUntil } from "../../support/time/wait-until.ts";
import { findCondition } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";

const ROOT = { name: "root", password: "secret" } as const;

/**
 * Enables authentication as `etcdctl auth enable` does, on a healthy cluster without TLS. The cluster keeps serving,
 * and the status reports that the operator needs credentials. The scenario runs without the background observer,
 * because the observer has no credentials either.
 */
export const scenario: Scenario = {
  title: "turn authentication on, and off again",
  run: async (test) => {
    const spec = { replicas: 1, storage: { size: "1Gi" }, image: { pullPolicy: "Never" }, tls: { mode: "Disabled" } };
    await test.applyKvorum("EtcdCluster", "x", spec);
    await test.kubectl("wait", "--for=condition=Available", "etcdcluster/x", "--timeout=120s");
    const [pod] = await test.objects.pods("x");
    const endpoints = [`http://${pod?.status?.podIP ?? ""}:2379`];
    const anonymous = new Client({ endpoints });
    const root = new Client({ endpoints, user: ROOT });
    try {
      await anonymous.auth.userAdd(ROOT);
      await anonymous.auth.userGrantRole({ user: ROOT.name, role: "root" });
      await anonymous.auth.authEnable({});
      const conditions = await waitUntil("LoginRequired is reported", async () => {
        const { status } = (await test.objects.cluster("x")) ?? {};
        return findCondition(status?.conditions, "Degraded")?.reason === "LoginRequired"
          ? status?.conditions
          : undefined;
      });
      test.report(findCondition(conditions, "Degraded")?.message ?? "");
      const availabilityStatuses = ["Available", "QuorumHealthy"].map(
        (type) => findCondition(conditions, type)?.status,
      );
      test.check(
        availabilityStatuses.join() === "True,True",
        `it is Available, with a quorum (${availabilityStatuses.join(", ")})`,
      );
      await root.auth.authDisable({});
      await waitUntil("the operator resumes", async () => {
        const { status } = (await test.objects.cluster("x")) ?? {};
        return findCondition(status?.conditions, "Progressing")?.reason === "AsWanted" || undefined;
      });
      test.report("with authentication off, the operator resumes");
    } finally {
      anonymous.close();
      root.close();
    }
  },
};
