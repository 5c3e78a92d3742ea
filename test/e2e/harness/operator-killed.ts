import type { FailpointName } from "../../../operator/config/failpoints.ts";
import type { ClusterUnderTest } from "./cluster-under-test.ts";
import type { Scenario } from "./scenario.ts";
import type { TestCase } from "./test-case.ts";
import { sameEndState } from "../observer/same-end-state.ts";

interface Interruption {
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

export const INITIAL_REPLICAS = 3;

/**
 * Builds a scenario for invariant I8: the operator is killed with SIGKILL between two steps, and reaches the same end
 * state after a restart.
 */
export function operatorKilled(interruption: Interruption): Scenario {
  const { title, failpoint, startOperation, replicas, everMembers } = interruption;
  return {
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
