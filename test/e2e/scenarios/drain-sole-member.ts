import { drain, kubectl } from "#/tools/kubernetes/cluster.ts";
import type { Scenario } from "../harness/scenario.ts";
import { FIRST_WORKERS } from "../harness/workers.ts";

export const scenario: Scenario = {
  title: "the drain of the node with a sole member's local volume waits, until other nodes have copies",
  needsWorkers: true,
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 1 });
    await cluster.waitUntilSettled(1);
    const { metadata, spec } = await cluster.pod(0);
    const worker = FIRST_WORKERS.find(({ name }) => name === spec?.nodeName);
    if (!worker) throw new Error(`x-0 runs on ${String(spec?.nodeName)}, which is no worker`);
    const flags = ["--delete-emptydir-data", "--pod-selector=kvorum.io/cluster=x", "--timeout=12s"];
    try {
      const refusal = (await test.refusal("drain", worker.name, ...flags)) ?? "it has finished";
      test.check(refusal.includes("disruption budget"), `the drain waits\n${refusal}`);
      test.check((await cluster.pod(0)).metadata.uid === metadata.uid, "the member still runs");
      const { risks = [] } = await cluster.status();
      const advice = risks.find(({ reason }) => reason === "DrainBlocked")?.message ?? "it says nothing";
      test.check(advice.includes(worker.name), `the status names the way on: ${advice}`);
      await cluster.scale(3);
      await cluster.waitUntilSettled(3);
      cluster.observer.markStoppedByScenario([metadata.uid]);
      await drain(worker);
      test.report("with three members, the drain has finished");
    } finally {
      await kubectl("uncordon", worker.name);
    }
    await cluster.waitUntilRecovered(3, [metadata.uid]);
  },
};
