import { findCondition } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";

/** While a cluster is paused, the operator changes nothing but keeps updating the status. */
export const scenario: Scenario = {
  title: "pause, edit the spec and delete a pod",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 });
    await cluster.waitUntilSettled(3);
    await cluster.patch({ paused: true });
    await cluster.waitFor(
      "the cluster is Paused",
      ({ status }) => findCondition(status?.conditions, "Paused")?.status === "True",
    );
    const [statefulSetBefore, { metadata }] = [await test.objects.statefulSet("x"), await cluster.pod(1)];
    await cluster.patch({ replicas: 5, server: { snapshotCount: 20_000 } });
    await cluster.deletePods(1);
    const { status } = await cluster.waitFor("the pod is ready again, and the status shows it", (object) => {
      const { observedGeneration, readyReplicas, members = [] } = object.status ?? {};
      const isPodReadyAgain =
        cluster.observer.observations
          .at(-1)
          ?.pods.some(({ name, uid, isReady }) => name === "x-1" && isReady && uid !== metadata.uid) ?? false;
      return (
        isPodReadyAgain &&
        observedGeneration === object.metadata.generation &&
        readyReplicas === 3 &&
        members.every(({ healthy }) => healthy)
      );
    });
    test.report(
      `the status is still updated: ${String(status?.readyReplicas)} ready, generation ${String(status?.observedGeneration)} seen`,
    );
    const statefulSetAfter = await test.objects.statefulSet("x");
    test.check(
      statefulSetAfter?.spec.replicas === 3 &&
        JSON.stringify(statefulSetAfter.spec.template) === JSON.stringify(statefulSetBefore?.spec.template),
      `the edit was not applied (${String(statefulSetAfter?.spec.replicas)} pods)`,
    );
    test.check(status?.voters === 3 && cluster.observer.allMemberIds().size === 3, "no member was added or removed");
    await cluster.patch({ paused: false });
    const time = await cluster.waitUntilSettled(5);
    test.report(`after the pause the edit is applied, in ${time}`);
  },
};
