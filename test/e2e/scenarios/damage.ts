import type { MemberStatus } from "#/operator/types/cluster/etcd-cluster-status.ts";
import { findCondition, type ClusterUnderTest } from "../harness/cluster-under-test.ts";
import { damageUnreadValue, UNREAD_KEY, writeUnreadValue } from "../harness/damaged-value.ts";
import { followRunbook } from "../harness/follow-runbook.ts";
import { runPlugin } from "../harness/run-plugin.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";
import { createLoadedCluster, secondsSince } from "../harness/workers.ts";

/** One bit flips on each member in turn. The observer's invariant I6 compares the members' hashes at the end. */
export const scenario: Scenario = {
  title: "a bit flips in a value that no client reads, and the member is replaced",
  run: async (test) => {
    const { cluster, clients } = await createLoadedCluster(test, { autoReplace: { damagedData: true } });
    const revision = await writeUnreadValue(cluster);
    const ids = await cluster.memberIds();
    await cluster.moveLeaderTo(0);

    const fromMs = Date.now();
    await damageUnreadValue(test, "x-0");
    const { damage, healthy } = await waitForDamage(cluster, "x-0");
    const [finding] = damage.findings;
    test.check(
      healthy && finding.key === UNREAD_KEY && finding.revision === revision && finding.file.endsWith(".val"),
      `the leader still serves, and the status has its damage after ${secondsSince(fromMs)}: ${JSON.stringify(damage)}`,
    );
    await waitForReplacement(test, cluster, "x-0", ids);
    await checkEvents(test, cluster);

    await refuseToStart(test, cluster, 1);
    await waitForReplacement(test, cluster, "x-1", ids);

    await cluster.patch({ autoReplace: null });
    await refuseToStart(test, cluster, 2);
    const { stdout, text } = await runPlugin(test, ["status", "x"]);
    const problem =
      /DataDamaged: x-2 .*\.val .*revision \d+.*spec\.autoReplace\.damagedData.*data-damaged\.md#datadamaged/;
    test.check(problem.test(stdout), `without the opt-in, the plugin names the damage and its runbook${text}`);
    await followRunbook(test, "data-damaged.md#replace-the-member", { POD: "x-2" });
    await waitForReplacement(test, cluster, "x-2", ids);

    await clients.checkNoWriteLost(cluster);
    const { failures, longestGapMs } = await clients.since(fromMs);
    const summary = `${failures.length} calls failed, and a client waited at most ${longestGapMs} ms`;
    test.check(failures.length === 0, [summary, ...failures.slice(0, 3)].join("; "));
  },
};

async function waitForDamage(cluster: ClusterUnderTest, pod: string): Promise<MemberStatus> {
  const isDamaged = ({ name, damage }: MemberStatus): boolean => name === pod && damage !== undefined;
  const { status } = await cluster.waitFor(`${pod} reports damage`, (object) => object.status.members.some(isDamaged));
  return status.members.find(isDamaged);
}

/** Damages a member's value and restarts its pod. A small store reads every record at its start. */
async function refuseToStart(test: TestCase, cluster: ClusterUnderTest, ordinal: number): Promise<void> {
  const pod = `x-${ordinal}`;
  await damageUnreadValue(test, pod);
  await cluster.deletePods(ordinal);
  await cluster.waitFor(`${pod} refuses to start`, ({ status }) =>
    status.members.some(({ name, damage }) => name === pod && damage?.refusesToStart),
  );
}

async function waitForReplacement(
  test: TestCase,
  cluster: ClusterUnderTest,
  pod: string,
  formerIds: ReadonlyMap<string, string>,
): Promise<void> {
  const fromMs = Date.now();
  await cluster.waitFor(`${pod} has a new member`, ({ status }) =>
    status.members.some(({ name, id }) => name === pod && id !== formerIds.get(pod)),
  );
  await cluster.waitUntilSettled(3);
  const { conditions } = await cluster.status();
  test.check(
    !findCondition(conditions, "DataDamaged") && findCondition(conditions, "Degraded").status === "False",
    `${pod} is replaced ${secondsSince(fromMs)} later, and no condition reports damage`,
  );
}

async function checkEvents(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  await cluster.waitForEvents("MemberReplaced");
  const [damaged, verified] = [
    await cluster.waitForEvents("DataDamaged"),
    await cluster.waitForEvents("VerificationStarted"),
  ];
  const notes = [...damaged, ...verified].map(({ note }) => note).join("; ");
  test.check(damaged.length === 1 && verified.length === 3, `the events show the finding and three passes: ${notes}`);
}
