import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { Applier } from "#/operator/kube/applier.ts";
import { statefulSetKind } from "#/operator/kube/kinds.ts";
import type { KubeClient } from "#/operator/kube/kube-client.ts";
import type { DesiredKubeObject } from "#/operator/kube/kube-object.ts";
import { KubeHarness, target } from "#/test/support/fake-kube/kube-harness.ts";

type StatefulSet = NonNullable<(typeof statefulSetKind)["objects"]>;

let harness: KubeHarness;
let client: KubeClient;
let applier: Applier;
let live: StatefulSet | undefined;
const cache = {
  remember: (object: StatefulSet): void => {
    live = object;
  },
};

beforeEach(async () => {
  harness = await KubeHarness.start();
  client = harness.client();
  applier = new Applier(client);
  live = undefined;
});
afterEach(() => harness.stop());

const db = { namespace: "a", name: "db" };
const objectTarget = target("apps/v1/statefulsets", "a", "db");
const otherWriter = { manager: "kubectl-edit", isStatus: false };

function desired(replicas: number, labels: Record<string, string> = { app: "kvorum" }): DesiredKubeObject {
  const metadata = { ...db, labels };
  const containers = [{ name: "member", image: "kvorum:1", env: [{ name: "A", value: "1" }] }];
  return { metadata, spec: { replicas, template: { spec: { containers } } } } as DesiredKubeObject;
}

const apply = (object: DesiredKubeObject) => applier.apply(statefulSetKind, object, live, cache);
const writeCount = () => harness.kube.writes.length;
/** Updates the live object as the informer would. */
const refresh = async () => {
  live = await client.find(statefulSetKind, db);
};

describe("Applier", () => {
  test("writes once, and caches the response as if the watch had delivered it", async () => {
    const created = await apply(desired(3));
    expect(created.spec?.replicas).toBe(3);
    expect(live).toBe(created);
    for (let attempt = 0; attempt < 10; attempt++) expect(await apply(desired(3))).toBe(created);
    await refresh();
    await apply(desired(3));
    expect(writeCount()).toBe(1);
  });

  test("overwrites only the observed version if the precondition is 'unchanged'", async () => {
    const observed = await apply(desired(3));
    harness.kube.store.mergePatch(objectTarget, { spec: { replicas: 5 } }, otherWriter);
    const staleApply = applier.apply(statefulSetKind, desired(4), observed, cache, "unchanged");
    await expect(staleApply).rejects.toMatchObject({ fault: { kind: "Conflict" } });
    expect(harness.kube.store.get(objectTarget)).toMatchObject({ spec: { replicas: 5 } });
    await refresh();
    await applier.apply(statefulSetKind, desired(4), live, cache, "unchanged");
    expect(harness.kube.store.get(objectTarget)).toMatchObject({ spec: { replicas: 4 } });
  });

  test("writes again when the desired object changes, but not when only its field order does", async () => {
    await apply(desired(3));
    await apply(desired(3, { app: "kvorum", b: "2" }));
    await apply(desired(3, { b: "2", app: "kvorum" }));
    expect(writeCount()).toBe(2);
    await apply(desired(5));
    expect(writeCount()).toBe(3);
    expect(live?.spec?.replicas).toBe(5);
  });

  test("removes fields that are not desired anymore, and keeps fields that other managers added", async () => {
    await apply(desired(3, { app: "kvorum", old: "x" }));
    harness.kube.store.mergePatch(objectTarget, { metadata: { labels: { theirs: "y" } } }, otherWriter);
    await refresh();
    await apply(desired(3));
    expect(live?.metadata.labels).toEqual({ app: "kvorum", theirs: "y" });
  });

  test.each<[what: string, patch: object]>([
    ["the replica count", { spec: { replicas: 1 } }],
    ["a label", { metadata: { labels: { app: "mine" } } }],
    ["a removed label", { metadata: { labels: { app: null } } }],
    ["a container", { spec: { template: { spec: { containers: [{ name: "member", image: "evil:1" }] } } } }],
  ])("reverts another manager's change: %s", async (_label, patch) => {
    await apply(desired(3));
    harness.kube.store.mergePatch(objectTarget, patch as never, otherWriter);
    await refresh();
    await apply(desired(3));
    expect(writeCount()).toBe(2);
    expect(live).toMatchObject(desired(3));
    await refresh();
    await apply(desired(3));
    expect(writeCount()).toBe(2);
  });

  test("ignores the status, defaults and fields that other managers add", async () => {
    await apply(desired(3));
    harness.kube.store.mergePatch(
      { ...objectTarget, subresource: "status" },
      { status: { readyReplicas: 3 } },
      { ...otherWriter, isStatus: true },
    );
    harness.kube.store.mergePatch(
      objectTarget,
      { spec: { revisionHistoryLimit: 10 }, metadata: { annotations: { x: "y" } } },
      otherWriter,
    );
    await refresh();
    await apply(desired(3));
    expect(writeCount()).toBe(1);
  });

  test("re-creates a deleted object, and applies again if another object replaces it", async () => {
    await apply(desired(3));
    harness.kube.store.delete(objectTarget, {});
    await refresh();
    await apply(desired(3));
    expect(writeCount()).toBe(2);
    harness.kube.store.delete(objectTarget, {});
    harness.kube.store.create(objectTarget, { apiVersion: "apps/v1", kind: "StatefulSet", metadata: db }, otherWriter);
    await refresh();
    await apply(desired(3));
    expect(writeCount()).toBe(3);
    expect(live).toMatchObject(desired(3));
  });

  test("applies once after a restart, without changing the resource version", async () => {
    const created = await apply(desired(3));
    applier = new Applier(client);
    await refresh();
    expect((await apply(desired(3))).metadata.resourceVersion).toBe(created.metadata.resourceVersion);
    await apply(desired(3));
    expect(writeCount()).toBe(2);
  });

  test("does not record a failed apply as done", async () => {
    harness.kube.fail(
      ({ verb }) => (verb === "apply" ? { kind: "status", code: 409, reason: "Conflict" } : undefined),
      1,
    );
    await expect(apply(desired(3))).rejects.toMatchObject({ fault: { kind: "Conflict" } });
    await apply(desired(3));
    expect(live?.spec?.replicas).toBe(3);
  });

  test("safely repeats an apply whose response was lost", async () => {
    harness.kube.fail(({ verb }) => (verb === "apply" ? { kind: "lost-answer" } : undefined), 1);
    await harness.advanceUntilSettled(apply(desired(3)));
    expect(live?.metadata.generation).toBe(1);
    expect(writeCount()).toBe(2);
  });
});
