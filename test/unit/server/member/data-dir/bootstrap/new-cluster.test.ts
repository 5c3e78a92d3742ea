import { expect, test } from "vitest";
import { bootstrapNew, newClusterIdentity } from "#/server/member/data-dir/bootstrap/bootstrap.ts";

const clusterOf = (names, selfName = "a") => ({
  selfName,
  token: "t",
  members: names.map((name) => ({ name, peerUrls: [name] })),
});
const THREE = clusterOf(["a", "b", "c"]);
const { selfId, clusterId } = newClusterIdentity(THREE);
const listed = (id, hasRun) => ({ id, clientUrls: hasRun ? ["url"] : [] });

/** Bootstraps the member a. Only the peers in `lists` respond. */
function bootstrap(cluster, lists, findEarlyPeers?) {
  const members = async ([url]) => lists[url] ?? Promise.reject(new Error("unreachable"));
  return bootstrapNew(cluster, { members }, findEarlyPeers);
}

test("all initial members derive one cluster ID and one log, in whatever order their flags list them", () => {
  const [first, second] = [THREE, clusterOf(["c", "a", "b"], "b")].map((cluster) => newClusterIdentity(cluster));
  expect({ ...second, selfId: first.selfId }).toEqual(first);
  expect(second.selfId).not.toBe(first.selfId);
  const ids = first.peers.map(({ id }) => id);
  expect(ids, "etcd's order").toEqual(ids.toSorted((a, b) => Number(a - b)));
});

test.each([
  ["no peer responds", {}],
  ["the others run and wait for it", { c: { clusterId, members: [listed(selfId, false), listed(1n, true)] } }],
  ["a peer has not applied its addition yet", { c: { clusterId, members: [listed(1n, false)] } }],
  ["another cluster responds", { c: { clusterId: 1n, members: [listed(1n, true)] } }],
  ["only its own address knows it", { a: { clusterId, members: [listed(selfId, true)] } }],
])("a member bootstraps if %s", async (_, lists) => {
  expect(await bootstrap(THREE, lists)).toMatchObject({ selfId, clusterId });
});

test.each([
  ["has run before", [listed(1n, false), listed(selfId, true)], /--data-dir.*--initial-cluster-state=existing/],
  ["was removed", [listed(1n, false), listed(2n, true)], "permanently removed"],
])("a member with an empty disk does not bootstrap if one peer knows that it %s", async (_, members, remedy) => {
  await expect(bootstrap(THREE, { c: { clusterId, members } })).rejects.toThrow(remedy);
});

test("only the sole initial member waits for later members to call, and believes them", async () => {
  const alone = clusterOf(["a"]);
  const lists = { later: { clusterId, members: [listed(selfId, true)] } };
  await expect(bootstrap(alone, lists, async () => ["later"])).rejects.toThrow("has already been bootstrapped");
  for (const started of [bootstrap(alone, lists), bootstrap(THREE, lists, async () => ["later"])])
    expect((await started).selfId).toBe(selfId);
});
