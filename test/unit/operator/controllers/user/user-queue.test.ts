import { afterEach, beforeEach, expect, test } from "vitest";
import { feedUserQueue } from "#/operator/controllers/user/user-queue.ts";
import { clusterLabels } from "#/operator/types/names.ts";
import { etcdCluster, etcdUser } from "#/test/support/operator/operator-objects.ts";
import { ControllerFixture } from "../backup/controller-fixture.ts";

let fixture: ControllerFixture;
let enqueued: Set<string>;
beforeEach(async () => {
  fixture = await ControllerFixture.start();
  await fixture.put("clusters", etcdCluster());
  await fixture.put("users", etcdUser({ name: "u" }, "a"));
  await fixture.put("users", etcdUser({ name: "u" }, "b"));
  await fixture.put("users", etcdUser({}, "c"));
  await fixture.put("users", etcdUser({ clusterRef: { name: "y" } }, "d"));
  enqueued = new Set();
  feedUserQueue(fixture.dependencies.informers, { add: (key) => void enqueued.add(key) });
});
afterEach(() => fixture.stop());

const secret = (name: string) => ({ apiVersion: "v1", kind: "Secret", metadata: { name, labels: clusterLabels("x") } });

test.each<readonly [what: string, change: () => Promise<unknown>, expected: readonly string[]]>([
  ["a cluster enqueues its users", () => fixture.patch("clusters", "x", { spec: { paused: true } }), ["a", "b", "c"]],
  ["a user enqueues all EtcdUsers with the same user name", () => fixture.delete("users", "a"), ["a", "b"]],
  ["a user's Secret enqueues that user", () => fixture.put("secrets", secret("c")), ["c"]],
  ["an unrelated Secret enqueues nothing", () => fixture.put("secrets", secret("x-connection")), []],
])("a change to %s", async (_label, change, expected) => {
  await change();
  expect([...enqueued].toSorted()).toEqual(expected.map((name) => `ns/${name}`));
});
