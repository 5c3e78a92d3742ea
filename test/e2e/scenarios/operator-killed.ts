import type { FailpointName } from "../../../operator/config/failpoints.ts";
import type { ClusterUnderTest } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";
import { sameEndState } from "../observer/same-end-state.ts";

interface Interruption {
  readonly id: string;
  readonly title: string;
  readonly failpoint: FailpointName;
  /** Starts the operation during which the operator is killed. */
  readonly startOperation: (test: TestCase, cluster: ClusterUnderTest) => Promise<void>;
  /** The number of members at the end. The cluster starts with three. */
  readonly replicas: number;
  /**
   * The expected number of distinct member IDs over the whole scenario. If the operator wrongly adds a member twice,
   * the actual number is higher.
   */
  readonly everMembers: number;
}

const INITIAL_REPLICAS = 3;

/**
 * Builds a scenario for invariant I8: the operator is killed with SIGKILL between two steps, and reaches the same end
 * state after a restart.
 */
function operatorKilled(interruption: Interruption): Scenario {
  const { id, title, failpoint, startOperation, replicas, everMembers } = interruption;
  return {
    id,
    title: `${title}; the operator is killed ${failpoint}`,
    run: async (test) => {
      const cluster = await test.createCluster("x", { replicas: INITIAL_REPLICAS });
      await cluster.waitUntilSettled(INITIAL_REPLICAS);
      const { clusterID = "" } = await cluster.status();
      try {
        await test.operator.setFailpoint(failpoint);
        await startOperation(test, cluster);
        const restarts = await test.operator.waitUntilKilled();
        test.report(`the operator was killed ${failpoint} (restarts: ${String(restarts)})`);
      } finally {
        await test.operator.setFailpoint(undefined);
      }
      const time = await cluster.waitUntilSettled(replicas);
      const names = Array.from({ length: replicas }, (_, ordinal) => `x-${String(ordinal)}`);
      const differences = sameEndState(
        {
          clusterId: clusterID,
          voters: names,
          learners: [],
          pods: names,
          claims: names.map((name) => `data-${name}`),
          everMembers,
          isAvailable: true,
          isSettled: true,
        },
        await cluster.endState(),
      );
      test.check(
        differences.length === 0,
        `I8 the cluster reaches the same end state, ${time} later ${differences.join("; ")}`,
      );
    },
  };
}

/** The operator is killed after MemberAdd. The pod must join with the member ID that was already added. */
export const killedWhileScalingUp = operatorKilled({
  id: "kill-scale-up",
  title: "3 → 5",
  failpoint: "after-add-learner",
  startOperation: (_, cluster) => cluster.scale(5),
  replicas: 5,
  everMembers: 5,
});

/**
 * The operator is killed after MemberRemove. The pod and claim must be deleted, and the removed member must not return.
 */
export const killedWhileScalingDown = operatorKilled({
  id: "kill-scale-down",
  title: "3 → 1",
  failpoint: "after-remove-member",
  startOperation: (_, cluster) => cluster.scale(1),
  replicas: 1,
  everMembers: 3,
});

/** The operator is killed after it adds the replacement as a learner. That same learner must replace the old member. */
export const killedWhileReplacing = operatorKilled({
  id: "kill-replace",
  title: "a disk is lost",
  failpoint: "after-start-replace",
  startOperation: async (test, cluster) => {
    await test.kubectl("delete", "persistentvolumeclaim", "data-x-1", "--wait=false");
    await cluster.deletePods(1);
  },
  replicas: INITIAL_REPLICAS,
  everMembers: INITIAL_REPLICAS + 1,
});

/** The operator is killed after it deletes the first pod. The rollout must continue with the other pods. */
export const killedWhileRolling = operatorKilled({
  id: "kill-roll",
  title: "a flag changes",
  failpoint: "after-delete-pod",
  startOperation: (_, cluster) => cluster.patch({ server: { snapshotCount: 20_000 } }),
  replicas: INITIAL_REPLICAS,
  everMembers: INITIAL_REPLICAS,
});
