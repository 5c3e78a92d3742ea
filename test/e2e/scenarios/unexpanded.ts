import { findCondition } from "../harness/cluster-under-test.ts";
import { followRunbook, waitForReason } from "../harness/follow-runbook.ts";
import type { Scenario } from "../harness/scenario.ts";

/**
 * Requests a volume expansion that is accepted but never performed. The StorageClass allows expansion, but the test
 * provisioner expands only claims that are annotated with its name. The scenario overwrites that annotation.
 */
export const scenario: Scenario = {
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
    await followRunbook(test, "no-space.md#take-the-size-back");
    await waitForReason(test, "Ready", "ClusterAvailable");
    test.check((await cluster.pod(0)).metadata.uid === uid, "the pod never restarted with the larger quota");
  },
};
