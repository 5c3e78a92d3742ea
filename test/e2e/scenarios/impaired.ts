import { setTimeout as sleep } from "node:timers/promises";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { findCondition, type ClusterUnderTest } from "../harness/cluster-under-test.ts";
import { waitForReason } from "../harness/follow-runbook.ts";
import { cutLinks } from "../harness/pod-links.ts";
import { runPlugin } from "../harness/run-plugin.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";
import { createLoadedCluster, secondsSince } from "../harness/workers.ts";

/** Two failed readiness probes, five seconds apart, and the time until the Service's endpoints show that. */
const MAX_IN_SERVICE_MS = 13_000;
/** Longer than the readiness probe and a reconcile need to react. */
const ROLLOUT_WAIT_MS = 15_000;

export const scenario: Scenario = {
  title: "a member loses its links to the others, while the operator still reaches it",
  run: async (test) => {
    const { cluster, clients } = await createLoadedCluster(test, { autoReplace: { damagedData: true } });
    await cluster.moveLeaderTo(0);
    const [leader, victim, follower] = [await cluster.pod(0), await cluster.pod(1), await cluster.pod(2)];
    const uids = [leader, victim, follower].map(({ metadata }) => metadata.uid);

    const fromMs = Date.now();
    const reconnect = cutLinks(victim, [leader, follower]);
    await waitUntil("x-1 has left the Service", async () => !(await podsInService(test)).includes("x-1") || undefined);
    test.checkFigure(Date.now() - fromMs <= MAX_IN_SERVICE_MS, `x-1 leaves the Service after ${secondsSince(fromMs)}`);
    await checkReports(test, cluster);

    await cluster.patch({ env: [{ name: "TZ", value: "UTC" }] });
    await waitForReason(test, "Progressing", "RolloutInProgress");
    await sleep(ROLLOUT_WAIT_MS);
    const untouched = (await cluster.pods()).filter(({ metadata, status }) => {
      return (
        uids.includes(metadata.uid) && !metadata.deletionTimestamp && status.containerStatuses[0].restartCount === 0
      );
    });
    const { message } = findCondition((await cluster.status()).conditions, "Progressing");
    test.check(untouched.length === 3, `no pod is restarted: ${message}`);
    const { failures, longestGapMs } = await clients.since(fromMs);
    test.report(`${failures.length} calls failed, and a client waited at most ${longestGapMs} ms`);

    reconnect();
    await cluster.waitUntilRecovered(3, uids);
    test.check(cluster.observer.allMemberIds().size === 3, "the same members recover, and the rollout finishes");
    await clients.checkNoWriteLost(cluster);
  },
};

async function checkReports(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  await waitForReason(test, "Degraded", "MemberImpaired");
  const rows = (await cluster.status()).members.map(({ healthy, impairment = "none" }) => `${healthy} ${impairment}`);
  test.check(
    rows.join() === "true none,false NoLeader,true none",
    `the members' health and impairments: ${rows.join()}`,
  );
  const [event] = await cluster.waitForEvents("MemberImpaired");
  test.check(event.note.startsWith("x-1 is impaired"), `the event names the member: ${event.note}`);
  const { stdout, text } = await runPlugin(test, ["status", "x"]);
  test.check(/MemberImpaired: x-1 .*members\.md#memberimpaired/.test(stdout), `the plugin names the runbook${text}`);
}

function podsInService(test: TestCase): Promise<string> {
  const readyPods = "{.items[*].endpoints[?(@.conditions.ready==true)].targetRef.name}";
  return test.kubectl(
    "get",
    "endpointslices",
    "--selector=kubernetes.io/service-name=x-client",
    `--output=jsonpath=${readyPods}`,
  );
}
