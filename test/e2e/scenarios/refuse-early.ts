import { condition } from "../harness/cluster-under-test.ts";
import { followRunbook, untilReason } from "../harness/follow-runbook.ts";
import type { Scenario } from "../harness/scenario.ts";

/** The class allows expansion, and the harness's provisioner expands only the claims that name it. */
export const unexpandedVolume: Scenario = {
  id: "unexpanded",
  title: "an expansion that is accepted and never performed, and its revert",
  run: async (test) => {
    const cluster = await test.createCluster("x", {
      replicas: 1,
      storage: { size: "256Mi", storageClassName: "expandable" },
    });
    await cluster.settled(1);
    const { uid } = (await cluster.pod(0)).metadata;
    await test.kubectl("annotate", "pvc", "data-x-0", "--overwrite", "volume.kubernetes.io/storage-provisioner=none");
    await cluster.patch({ storage: { size: "20Ti" }, server: { quotaBackendBytes: "4Gi" } });
    const waiting = await cluster.until("the status quotes the claim's event", ({ status }) => {
      return condition(status?.conditions, "Ready")?.message.includes("256Mi of 20Ti (ExternalExpanding") === true;
    });
    test.check(waiting.status?.volumeSize === "256Mi", condition(waiting.status?.conditions, "Ready")?.message ?? "");

    const conditions = [{ type: "ControllerResizeError", status: "True", message: "the limit is 16Ti" }];
    const failed = `--patch=${JSON.stringify({ status: { conditions } })}`;
    await test.kubectl("patch", "pvc", "data-x-0", "--subresource=status", "--type=merge", failed);
    await untilReason(test, "Degraded", "ExpansionStalled");
    await cluster.patch({ storage: { size: "1Gi" }, server: { quotaBackendBytes: null } });
    const lowered = "--for=jsonpath={.spec.resources.requests.storage}=1Gi";
    test.check(
      (await test.refusal("wait", "pvc/data-x-0", lowered)) === undefined,
      "a corrected size reaches the claim",
    );
    await followRunbook(test, "expansion-stalled.md#take-the-size-back");
    await untilReason(test, "Ready", "ClusterAvailable");
    test.check((await cluster.pod(0)).metadata.uid === uid, "the pod never restarted with the larger quota");
  },
};
