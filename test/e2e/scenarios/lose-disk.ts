import { votingMembers } from "../observer/observation.ts";
import type { Scenario } from "../harness/scenario.ts";

/** A pod and its claim are deleted: the member is replaced in place. */
export const scenario: Scenario = {
  title: "delete a pod and its claim",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 });
    await cluster.waitUntilSettled(3);
    const [members, claims] = [await cluster.memberIds(), await cluster.claims()];
    const { metadata } = await cluster.pod(1);
    await test.kubectl("delete", "persistentvolumeclaim", "data-x-1", "--wait=false");
    await cluster.deletePods(1);
    const startMs = performance.now();
    await cluster.waitFor("the member is replaced", ({ status }) =>
      (status?.members ?? []).some(
        ({ name, id, role }) =>
          name === "x-1" && id !== members.get("x-1") && (role === "Follower" || role === "Leader"),
      ),
    );
    await cluster.waitUntilRecovered(3, [metadata.uid]);
    const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
    const [membersAfter, claimsAfter] = [await cluster.memberIds(), await cluster.claims()];
    test.check(
      membersAfter.get("x-1") !== members.get("x-1"),
      `after ${seconds} s x-1 has a new member ID: ${String(membersAfter.get("x-1"))}`,
    );
    test.check(claimsAfter.get("data-x-1") !== claims.get("data-x-1"), "it has a new claim");
    test.check(
      membersAfter.get("x-0") === members.get("x-0") && membersAfter.get("x-2") === members.get("x-2"),
      "the other members keep their IDs",
    );
    const minVoters = Math.min(
      ...cluster.observer.observations
        .filter((observation) => observation.atMs >= startMs && observation.members)
        .map((observation) => votingMembers(observation).length),
    );
    test.check(minVoters === 3, `there were always at least three voters (${String(minVoters)})`);
    test.check(cluster.observer.allMemberIds().size === 4, "exactly one member was added");
    const [event] = await cluster.waitForEvents("MemberReplaced");
    test.report(`MemberReplaced: ${event.note ?? ""}`);
  },
};
