import { afterEach, beforeEach, expect, test } from "vitest";
import { feedUserQueue } from "../../../../../operator/controllers/user/user-queue.ts";
import { clusterLabels } from "../../../../../operator/types/names.ts";
import { etcdCluster, etcdUser } from "../../../../support/operator-objects.ts";
import { BackupWorld } from "../backup/backup-world.ts";

let it: BackupWorld;
let told: Set<string>;
beforeEach(async () => {
  it = await BackupWorld.start();
  await it.put("clusters", etcdCluster());
  await it.put("users", etcdUser({ name: "u" }, "a"));
  await it.put("users", etcdUser({ name: "u" }, "b"));
  await it.put("users", etcdUser({}, "c"));
  await it.put("users", etcdUser({ clusterRef: { name: "y" } }, "d"));
  told = new Set();
  feedUserQueue(it.world.informers, { add: (key) => void told.add(key) });
});
afterEach(() => it.stop());

const secret = (name: string) => ({ apiVersion: "v1", kind: "Secret", metadata: { name, labels: clusterLabels("x") } });

test.each<readonly [what: string, change: () => Promise<unknown>, expected: readonly string[]]>([
  ["a cluster is told to its users", () => it.patch("clusters", "x", { spec: { paused: true } }), ["a", "b", "c"]],
  ["a user to those who name the same one", () => it.delete("users", "a"), ["a", "b"]],
  ["a Secret to its user", () => it.put("secrets", secret("c")), ["c"]],
  ["another Secret to nobody", () => it.put("secrets", secret("x-connection")), []],
])("a change: %s", async (_what, change, expected) => {
  await change();
  expect([...told].toSorted()).toEqual(expected.map((name) => `ns/${name}`));
});
