import { INITIAL_REPLICAS, operatorKilled } from "../harness/operator-killed.ts";

/** The operator is killed after it deletes the first pod. The rollout must continue with the other pods. */
export const scenario = operatorKilled({
  title: "a flag changes",
  failpoint: "after-delete-pod",
  startOperation: (_, cluster) => cluster.patch({ server: { snapshotCount: 20_000 } }),
  replicas: INITIAL_REPLICAS,
  everMembers: INITIAL_REPLICAS,
});
