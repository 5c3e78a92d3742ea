import type { ClusterUnderTest } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";

/** The operator does not observe every election, because one is short. */
const LEADER_DELETIONS = 5;

export const scenario: Scenario = {
  title: "delete one pod, the leader's pod five times, and all three pods at once",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 });
    await cluster.waitUntilSettled(3);
    await deleteOne(test, cluster);
    await deleteLeaders(test, cluster);
    await deleteAll(test, cluster);
  },
};

/** A deleted pod is re-created and rejoins with the same member ID. */
async function deleteOne(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  const [members, claims] = [await cluster.memberIds(), await cluster.claims()];
  const { metadata } = await cluster.pod(1);
  await cluster.deletePods(1);
  const time = await cluster.waitUntilRecovered(3, [metadata.uid]);
  const [membersAfter, claimsAfter] = [await cluster.memberIds(), await cluster.claims()];
  test.check(
    membersAfter.get("x-1") === members.get("x-1"),
    `after ${time} x-1 is member ${String(membersAfter.get("x-1"))} again`,
  );
  test.check(claimsAfter.get("data-x-1") === claims.get("data-x-1"), "it has the same claim");
  test.check(cluster.observer.allMemberIds().size === 3, "no member was added or removed");
}

async function deleteLeaders(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  for (let round = 0; round < LEADER_DELETIONS; round++) {
    const ordinal = Number((await cluster.status()).leader.slice("x-".length));
    const { uid } = (await cluster.pod(ordinal)).metadata;
    await cluster.deletePods(ordinal);
    await cluster.waitUntilRecovered(3, [uid]);
  }
  const notes = (await cluster.events("QuorumLost")).map(({ note }) => note);
  test.check(notes.length === 0, ["no deletion of a leader's pod is reported as QuorumLost", ...notes].join(": "));
}

/** The members must restart with the same IDs and volumes. */
async function deleteAll(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  const [members, claims] = [await cluster.memberIds(), await cluster.claims()];
  const uids = (await cluster.pods()).map(({ metadata }) => metadata.uid);
  await cluster.deletePods(0, 1, 2);
  const time = await cluster.waitUntilRecovered(3, uids);
  const [membersAfter, claimsAfter] = [await cluster.memberIds(), await cluster.claims()];
  test.check(
    [...members].every(([name, id]) => membersAfter.get(name) === id),
    `after ${time} all members are back with their IDs`,
  );
  test.check(
    [...claims].every(([name, uid]) => claimsAfter.get(name) === uid),
    "the claims are the same",
  );
  test.check(cluster.observer.allMemberIds().size === 3, "no member was added or removed");
}
