import { operatorKilled } from "../harness/operator-killed.ts";

/** The operator is killed after MemberAdd. The pod must join with the member ID that was already added. */
export const scenario = operatorKilled({
  title: "3 → 5",
  failpoint: "after-add-learner",
  startOperation: (_, cluster) => cluster.scale(5),
  replicas: 5,
  everMembers: 5,
});
