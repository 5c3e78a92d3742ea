import { findCondition } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";

const limitsObject = (kind: string, spec: object): object => ({
  apiVersion: "v1",
  kind,
  metadata: { name: "limits" },
  spec,
});

export const scenario: Scenario = {
  title: "a restart waits while its new pod would be rejected, but proceeds under a quota that is exactly full",
  run: async (test) => {
    const resources = { requests: { cpu: "100m", memory: "128Mi" }, limits: { memory: "512Mi" } };
    const cluster = await test.createCluster("x", { replicas: 1, resources }, { writesPerSecond: 0 });
    await cluster.waitUntilSettled(1);
    const { uid } = (await cluster.pod(0)).metadata;
    const checkBlockedBy = async (text: string): Promise<void> => {
      const { status } = await cluster.waitFor(`the rollout is blocked by "${text}"`, (object) => {
        const ready = findCondition(object.status?.conditions, "Ready");
        return ready?.reason === "RolloutBlocked" && ready.message.includes(text);
      });
      const isServing = findCondition(status?.conditions, "Available")?.status === "True";
      const isSamePod = (await cluster.pod(0)).metadata.uid === uid;
      test.check(
        isServing && isSamePod,
        `the cluster keeps serving: ${findCondition(status?.conditions, "Ready")?.message ?? ""}`,
      );
    };
    const hard = { pods: "1", "requests.cpu": "100m", "requests.memory": "128Mi", "limits.memory": "512Mi" };
    await test.apply(limitsObject("ResourceQuota", { hard }));
    await test.kubectl("wait", "resourcequota/limits", "--for=jsonpath={.status.used.pods}=1");
    await test.apply(limitsObject("LimitRange", { limits: [{ type: "Container", max: { memory: "400Mi" } }] }));
    await test.kubectl("rollout", "restart", "statefulset/x");
    await checkBlockedBy("maximum memory usage per Container is 400Mi");

    await cluster.patch({ resources: { limits: { memory: "600Mi" } } });
    await checkBlockedBy("but limit is 600Mi");
    await test.kubectl("delete", "limitrange/limits");
    await checkBlockedBy("exceeded quota");
    await cluster.patch({ resources });
    await cluster.waitFor("the pod has restarted", ({ status }) => status?.operation?.type === "Rollout");
    await cluster.waitUntilSettled(1);
    test.check((await cluster.pod(0)).metadata.uid !== uid, "the pod restarts under a quota that is exactly full");
  },
};
