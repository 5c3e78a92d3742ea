import { findCondition } from "../harness/cluster-under-test.ts";
import { followRunbook, waitForReason } from "../harness/follow-runbook.ts";
import type { Scenario } from "../harness/scenario.ts";

/**
 * Requests a volume expansion that is accepted but never performed. The StorageClass allows expansion, but the test
 * provisioner expands only claims that are annotated with its name. The scenario overwrites that annotation.
 */
export const unexpandedVolume: Scenario = {
  id: "unexpanded",
  title: "an expansion that is accepted but never performed can be reverted",
  run: async (test) => {
    const cluster = await test.createCluster("x", {
      replicas: 1,
      storage: { size: "256Mi", storageClassName: "expandable" },
    });
    await cluster.waitUntilSettled(1);
    const { uid } = (await cluster.pod(0)).metadata;
    await test.kubectl("annotate", "pvc", "data-x-0", "--overwrite", "volume.kubernetes.io/storage-provisioner=none");
    await cluster.patch({ storage: { size: "20Ti" }, server: { quotaBackendBytes: "4Gi" } });
    const waitingCluster = await cluster.waitFor("the status quotes the claim's event", ({ status }) => {
      return findCondition(status?.conditions, "Ready")?.message.includes("256Mi of 20Ti (ExternalExpanding") === true;
    });
    test.check(
      waitingCluster.status?.volumeSize === "256Mi",
      findCondition(waitingCluster.status?.conditions, "Ready")?.message ?? "",
    );

    const conditions = [{ type: "ControllerResizeError", status: "True", message: "the limit is 16Ti" }];
    const resizeErrorPatch = `--patch=${JSON.stringify({ status: { conditions } })}`;
    await test.kubectl("patch", "pvc", "data-x-0", "--subresource=status", "--type=merge", resizeErrorPatch);
    await waitForReason(test, "Degraded", "ExpansionStalled");
    await cluster.patch({ storage: { size: "1Gi" }, server: { quotaBackendBytes: null } });
    const lowerSizeCondition = "--for=jsonpath={.spec.resources.requests.storage}=1Gi";
    test.check(
      (await test.refusal("wait", "pvc/data-x-0", lowerSizeCondition)) === undefined,
      "the corrected size is applied to the claim",
    );
    await followRunbook(test, "expansion-stalled.md#take-the-size-back");
    await waitForReason(test, "Ready", "ClusterAvailable");
    test.check((await cluster.pod(0)).metadata.uid === uid, "the pod never restarted with the larger quota");
  },
};

const limitsObject = (kind: string, spec: object): object => ({
  apiVersion: "v1",
  kind,
  metadata: { name: "limits" },
  spec,
});

export const refusedRestart: Scenario = {
  id: "refused-restart",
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
