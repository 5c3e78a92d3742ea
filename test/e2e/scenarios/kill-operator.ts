import type { FailpointName } from "#/operator/config/failpoints.ts";
import type { ClusterUnderTest } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";
import { waitForVerifiedBackup } from "../harness/wait-for-phase.ts";
import { sameEndState } from "../observer/same-end-state.ts";

interface Interruption {
  readonly failpoint: FailpointName;
  /** Starts the operation during which the operator is killed. The cluster has three members. */
  readonly start: (test: TestCase, cluster: ClusterUnderTest) => Promise<void>;
  /** The number of members at the end. */
  readonly replicas: number;
  /** The expected number of new member IDs. If the operator wrongly adds a member twice, there are more. */
  readonly newMembers: number;
}

const INTERRUPTIONS: readonly Interruption[] = [
  // The rollout must continue with the other pods.
  {
    failpoint: "after-delete-pod",
    start: (_, cluster) => cluster.patch({ server: { snapshotCount: 20_000 } }),
    replicas: 3,
    newMembers: 0,
  },
  // The learner that was already added must replace the old member.
  {
    failpoint: "after-start-replace",
    start: async (test, cluster) => {
      await test.kubectl("delete", "persistentvolumeclaim", "data-x-1", "--wait=false");
      await cluster.deletePods(1);
    },
    replicas: 3,
    newMembers: 1,
  },
  // The pod must join with the member ID that was already added.
  { failpoint: "after-add-learner", start: (_, cluster) => cluster.scale(5), replicas: 5, newMembers: 2 },
  // The pod and the claim must be deleted, and the removed member must not return.
  { failpoint: "after-remove-member", start: (_, cluster) => cluster.scale(1), replicas: 1, newMembers: 0 },
];

/** Checks invariant I8: an operator that is killed between two steps reaches the same end state after its restart. */
export const scenario: Scenario = {
  title: "the operator is killed during a rollout, a replacement, 3 → 5, 3 → 1 and a backup",
  needsS3: true,
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 });
    for (const interruption of INTERRUPTIONS) {
      await cluster.scale(3);
      await cluster.waitUntilSettled(3);
      await interruptChange(test, cluster, interruption);
    }
    await interruptBackup(test);
  },
};

async function interruptChange(test: TestCase, cluster: ClusterUnderTest, interruption: Interruption): Promise<void> {
  const { failpoint, start, replicas, newMembers } = interruption;
  const { clusterID = "" } = await cluster.status();
  const earlierMembers = cluster.observer.allMemberIds().size;
  await killOperator(test, failpoint, () => start(test, cluster));
  const time = await cluster.waitUntilSettled(replicas);
  const names = Array.from({ length: replicas }, (_, ordinal) => `x-${String(ordinal)}`);
  const differences = sameEndState(
    {
      clusterId: clusterID,
      voters: names,
      learners: [],
      pods: names,
      claims: names.map((name) => `data-${name}`),
      everMembers: earlierMembers + newMembers,
      isAvailable: true,
      isSettled: true,
    },
    await cluster.endState(),
  );
  test.check(
    differences.length === 0,
    `I8 the cluster reaches the same end state, ${time} later ${differences.join("; ")}`,
  );
}

/** The Job outlives the operator, and the restarted operator collects the Job's result. */
async function interruptBackup(test: TestCase): Promise<void> {
  const spec = { clusterRef: { name: "x" }, storeRef: { name: "s3" } };
  await killOperator(test, "after-create-backup-job", () => test.applyKvorum("EtcdBackup", "first", spec));
  const backup = await waitForVerifiedBackup(test, "first", 180_000);
  test.report(`I8 the backup is still Verified, at revision ${String(backup.revision)}`);
  const uploads = (await test.objects.waitForEvents("first", "BackupCompleted")).length;
  test.check(uploads === 1, `it was stored once (BackupCompleted: ${String(uploads)})`);
}

async function killOperator(test: TestCase, failpoint: FailpointName, start: () => Promise<void>): Promise<void> {
  try {
    await test.operator.setFailpoint(failpoint);
    await start();
    const restarts = await test.operator.waitUntilKilled();
    test.report(`the operator was killed ${failpoint} (restarts: ${String(restarts)})`);
  } finally {
    await test.operator.setFailpoint(undefined);
  }
}
