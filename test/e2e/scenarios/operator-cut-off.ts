import { setTimeout as sleep } from "node:timers/promises";
import { kubectl } from "#/tools/kubernetes/cluster.ts";
import { findCondition, type ClusterUnderTest } from "../harness/cluster-under-test.ts";
import { waitForReason } from "../harness/follow-runbook.ts";
import { cutLinks } from "../harness/pod-links.ts";
import { runPlugin } from "../harness/run-plugin.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";
import { createLoadedCluster } from "../harness/workers.ts";

const CUT_MS = 90_000;
const FALSE_ALARMS = ["QuorumLost", "ClusterUnavailable", "MemberUnhealthy", "ActionNeeded"];

const uids = (list) => list.map(({ metadata }) => metadata.uid).join();

export const scenario: Scenario = {
  title: "only the operator is cut off from the members, and the status says so",
  run: async (test) => {
    const { cluster, clients } = await createLoadedCluster(test, { autoReplace: { damagedData: true } });
    const pods = await cluster.pods();
    const operator = JSON.parse(await kubectl("get", "pods", "--namespace=kvorum-system", "--output=json")).items;
    const alarmsBefore = await countAlarms(cluster);
    const fromMs = Date.now();

    const reconnect = pods.slice(0, 2).map((pod) => cutLinks(pod, operator));
    await waitForUnknown(cluster, 2);
    await checkReports(test, cluster, "True");
    reconnect.push(cutLinks(pods[2], operator));
    const endMs = Date.now() + CUT_MS;
    await waitForUnknown(cluster, 3);
    await checkReports(test, cluster, "Unknown");
    test.report(await test.kubectl("get", "etcdcluster", "x", "--output=wide"));
    const recover = await runPlugin(test, ["recover", "x", "--yes"]);
    test.check(
      recover.code !== 0 && recover.stderr.includes("cannot recover x: the operator cannot reach"),
      `the plugin refuses a recovery${recover.text}`,
    );
    await sleep(Math.max(0, endMs - Date.now()));
    await checkReports(test, cluster, "Unknown");

    for (const end of reconnect) end();
    await waitForReason(test, "Ready", "ClusterAvailable");
    test.check(uids(await cluster.pods()) === uids(pods), "no pod was restarted");
    test.check((await countAlarms(cluster)) === alarmsBefore, `there is no new event ${FALSE_ALARMS.join(", ")}`);
    await cluster.waitForEvents("MembersUnreachable");
    const { failures } = await clients.since(fromMs);
    test.check(failures.length === 0, [`${failures.length} calls failed`, ...failures.slice(0, 3)].join(", "));
  },
};

async function waitForUnknown(cluster: ClusterUnderTest, count: number): Promise<void> {
  await cluster.waitFor(
    `the health of ${count} members is unknown`,
    ({ status }) => status.members.filter(({ healthUnknown }) => healthUnknown).length === count,
  );
}

async function checkReports(test: TestCase, cluster: ClusterUnderTest, expected: string): Promise<void> {
  const { conditions, quorumLostAt } = await cluster.status();
  const statuses = ["Available", "QuorumHealthy"].map((type) => findCondition(conditions, type).status);
  test.check(
    statuses.every((status) => status === expected) && quorumLostAt === undefined,
    `Available and QuorumHealthy are ${statuses.join(" and ")}, and no outage is recorded`,
  );
  const { stdout, text } = await runPlugin(test, ["status", "x"]);
  const headline = `${expected === "True" ? "Degraded" : "Unknown"} (MembersUnreachable)`;
  test.check(
    stdout.includes(headline) &&
      /Members: +3 of 3 healthy, leader x-[^]*members\.md#membersunreachable/.test(stdout) &&
      !/quorumlost|restore|recover/i.test(stdout),
    `the plugin shows healthy members that the operator cannot reach${text}`,
  );
}

async function countAlarms(cluster: ClusterUnderTest): Promise<number> {
  return (await Promise.all(FALSE_ALARMS.map((reason) => cluster.events(reason)))).flat().length;
}
