import { expect, test, vi } from "vitest";
import { userLimits } from "#/operator/controllers/user/user-limits.ts";
import { snapshotKey } from "#/operator/types/backup/backup-layout.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";

vi.mock(import("#/operator/controllers/user/declared-users.ts"), () => ({
  declaredUsers: () => {
    const desired = { permissions: [], roles: ["own"] };
    return new Map([["app", { role: "own", isRecorded: true, hasPassword: true, desired, password: "secret" }]]);
  },
}));

test.each([
  ["ns", /^secret$/],
  ["other", /^[\da-f]{48}$/],
])("a copy in the namespace %s gets the deletions of ns/x, and the password %s", async (namespace, password) => {
  const original = { ...etcdCluster(), status: { deletedUsers: ["gone"] } };
  const key = snapshotKey({ namespace: "ns", cluster: "x", clusterUid: original.metadata.uid, backup: "b" });
  const { metadata, ...copy } = etcdCluster({ bootstrap: { restore: { storeRef: { name: "s" }, key } } }, "copy");
  const informers = { backups: new Map(), clusters: new Map([["ns/x", original]]), users: { byIndex: () => [] } };
  const dependencies = { informers, client: { find: () => Promise.resolve(undefined) } };
  const cluster = { ...copy, metadata: { ...metadata, namespace, uid: "uid-of-copy" } };
  const { limits, deleted } = await userLimits(dependencies, cluster, ["app", "gone"]);
  expect([limits.get("app").password, [...deleted]]).toEqual([expect.stringMatching(password), ["gone"]]);
});
