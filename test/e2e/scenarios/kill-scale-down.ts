import { operatorKilled } from "../harness/operator-killed.ts";

/**
 * The operator is killed after MemberRemove. The pod and claim must be deleted, and the removed member must not return.
 */
export const scenario = operatorKilled({
  title: "3 → 1",
  failpoint: "after-remove-member",
  startOperation: (_, cluster) => cluster.scale(1),
  replicas: 1,
  everMembers: 3,
});
