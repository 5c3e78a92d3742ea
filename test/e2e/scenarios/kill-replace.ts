import { INITIAL_REPLICAS, operatorKilled } from "../harness/operator-killed.ts";

/** The operator is killed after it adds the replacement as a learner. That same learner must replace the old member. */
export const scenario = operatorKilled({
  title: "a disk is lost",
  failpoint: "after-start-replace",
  startOperation: async (test, cluster) => {
    await test.kubectl("delete", "persistentvolumeclaim", "data-x-1", "--wait=false");
    await cluster.deletePods(1);
  },
  replicas: INITIAL_REPLICAS,
  everMembers: INITIAL_REPLICAS + 1,
});
