import { setTimeout as sleep } from "node:timers/promises";
import { kubectl, startClusterProgram, stopClusterProgram } from "#/tools/kubernetes/cluster.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { Pod } from "../harness/kube-objects.ts";
import type { Scenario } from "../harness/scenario.ts";

const API_SERVER = "kube-apiserver";
const DOWN_MS = 60_000;
const RECOVERY_LIMIT_MS = 120_000;

/**
 * The API server is killed and restarted a minute later. The members are unaffected, and the operator resumes its work.
 */
export const scenario: Scenario = {
  title: "the API server is down for 60 s under writes",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 });
    await cluster.waitUntilSettled(3);
    const podsBefore = (await cluster.pods()).map(describePod);
    const [term, fromMs] = [await cluster.raftTerm(), performance.now()];
    await stopClusterProgram(API_SERVER, "KILL");
    try {
      await sleep(DOWN_MS);
    } finally {
      startClusterProgram(API_SERVER);
    }
    const gapMs = cluster.observer.writer.longestGapMs(fromMs);
    await waitUntil("the API server is ready again", () => kubectl("get", "--raw", "/readyz"), {
      timeoutMs: RECOVERY_LIMIT_MS,
    });
    test.check(gapMs <= 2000, `the longest write gap during the outage was ${gapMs.toFixed(0)} ms`);
    const podsAfter = (await cluster.pods()).map(describePod);
    test.check(
      podsAfter.join() === podsBefore.join(),
      `the pods are the same, none was restarted: ${podsAfter.join(", ")}`,
    );
    test.check((await cluster.raftTerm()) === term, "no election took place");

    await cluster.scale(5);
    const time = await cluster.waitUntilSettled(5);
    test.report(`the operator resumes: 3 → 5 after ${time}`);
    const originalPods = (await cluster.pods()).slice(0, 3).map(describePod);
    test.check(originalPods.join() === podsBefore.join(), "the first three pods are unchanged");
  },
};

/** Returns the pod's name, UID prefix and container restart count. */
function describePod({ metadata: { name, uid }, status }: Pod): string {
  const restarts = status?.containerStatuses?.reduce((sum, { restartCount }) => sum + restartCount, 0) ?? 0;
  return `${name} ${uid.slice(0, 8)} (${String(restarts)} restarts)`;
}
