import { findCondition } from "../harness/cluster-under-test.ts";
import { followRunbook } from "../harness/follow-runbook.ts";
import type { Scenario } from "../harness/scenario.ts";

const REPORT_LIMIT_MS = 20_000;

/**
 * The StorageClass does not allow expansion. The larger size is rejected and reported, and the other changes proceed.
 */
export const scenario: Scenario = {
  title: "request larger volumes, which the StorageClass rejects, together with two more members",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 });
    await cluster.waitUntilSettled(3);
    const uids = (await cluster.pods()).map(({ metadata }) => metadata.uid);
    const startMs = performance.now();
    await cluster.patch({ replicas: 5, storage: { size: "2Gi" } });
    const { status } = await cluster.waitFor(
      "the rejection is reported",
      (object) => findCondition(object.status?.conditions, "Progressing")?.reason === "ObjectRefused",
      REPORT_LIMIT_MS,
    );
    const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
    test.report(`reported after ${seconds} s: ${findCondition(status?.conditions, "Progressing")?.message ?? ""}`);
    const [event] = await cluster.waitForEvents("ObjectRefused");
    test.check(event?.type === "Warning", `a warning event reports it too: ${event?.note ?? ""}`);
    await cluster.waitFor("the cluster has five voters", (object) => object.status?.voters === 5);
    test.report("the cluster has five voters");
    const refusal = await test.refusal(
      "patch",
      "etcdcluster",
      "x",
      "--type=merge",
      '--patch={"spec":{"storage":{"size":"512Mi"}}}',
    );
    test.check(
      refusal?.includes("cannot shrink") ?? false,
      `a size below the current volumes is rejected: ${refusal ?? ""}`,
    );
    await followRunbook(test, "no-space.md#take-the-size-back");
    await cluster.waitUntilSettled(5);
    const unchangedCount = (await cluster.pods()).filter(({ metadata }) => uids.includes(metadata.uid)).length;
    test.check(
      unchangedCount === 3,
      `the size increase is reverted, and no pod was restarted (${String(unchangedCount)} of 3 are the same)`,
    );
  },
};
