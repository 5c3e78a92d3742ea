import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { Informer, type InformerOptions } from "#/operator/kube/informer.ts";
import { podKind } from "#/operator/kube/kinds.ts";
import { KubeHarness, target } from "#/test/support/fake-kube/kube-harness.ts";

type Pod = NonNullable<(typeof podKind)["objects"]>;

let harness: KubeHarness;
let problems: string[];
const informers: Informer<Pod>[] = [];

beforeEach(async () => {
  harness = await KubeHarness.start();
  problems = [];
});
afterEach(async () => {
  for (const informer of informers.splice(0)) informer.stop();
  await harness.stop();
});

function startInformer(options: Partial<InformerOptions<Pod>> = {}) {
  const informer = new Informer<Pod>({
    client: harness.client(),
    kind: podKind,
    namespaces: undefined,
    indexes: {
      owner: ({ metadata }) =>
        (metadata.ownerReferences ?? []).map(({ name }) => `${metadata.namespace ?? ""}/${name}`),
    },
    resyncPeriodMs: 600_000,
    clock: harness.clock,
    random: () => 0.5,
    onProblem: (problem, { fault }) => problems.push(`${problem}: ${fault.kind}`),
    ...options,
  });
  informers.push(informer);
  const keys: string[] = [];
  informer.onChange((key) => keys.push(key));
  informer.start();
  return { informer, keys };
}

const podTarget = (name: string, namespace = "a") => target("v1/pods", namespace, name);
const writer = { manager: "test", isStatus: false };

function create(name: string, namespace = "a", metadata: object = {}) {
  const pod = { apiVersion: "v1", kind: "Pod", metadata: { name, namespace, ...metadata } };
  return harness.kube.store.create(podTarget(name, namespace), pod, writer);
}

function setLabel(name: string, text: string): void {
  harness.kube.store.mergePatch(podTarget(name), { metadata: { labels: { text } } }, writer);
}

const ownedBy = (name: string) => ({
  ownerReferences: [{ apiVersion: "apps/v1", kind: "StatefulSet", name, uid: `uid-${name}`, controller: true }],
});
const listCount = () => harness.kube.callsOf("list").length;
const waitForWatch = () => harness.until("a watch", () => harness.kube.watches > 0);
const cachedLabel = (informer: Informer<Pod>, name: string) => informer.get(`a/${name}`)?.metadata.labels?.["text"];

/** Changes a pod's label and waits until the informer has the change, which shows that the watch works. */
async function expectWatchWorks(informer: Informer<Pod>, name: string, text: string): Promise<void> {
  setLabel(name, text);
  await harness.advanceUntil(`${name} is ${text}`, () => cachedLabel(informer, name) === text);
}

describe("an informer", () => {
  test("lists and then watches, reports the keys of changed objects, and caches the objects", async () => {
    create("p");
    const { informer, keys } = startInformer();
    expect(informer.hasSynced).toBe(false);
    await informer.synced();
    expect(keys).toEqual(["a/p"]);
    await waitForWatch();
    create("q");
    setLabel("p", "new");
    harness.kube.store.delete(podTarget("q"), {});
    await harness.until("four keys", () => keys.length === 4);
    expect(keys).toEqual(["a/p", "a/q", "a/p", "a/q"]);
    expect(cachedLabel(informer, "p")).toBe("new");
    expect(informer.list().map(({ metadata }) => metadata.name)).toEqual(["p"]);
    expect(listCount()).toBe(1);
  });

  test("watches only the given namespaces, and is synced once all of them are listed", async () => {
    create("p", "a");
    create("q", "b");
    create("r", "c");
    const { promise: until, resolve: release } = Promise.withResolvers<void>();
    harness.kube.fail(({ verb, namespace }) =>
      verb === "list" && namespace === "b" ? { kind: "late", until } : undefined,
    );
    const { informer, keys } = startInformer({ namespaces: ["a", "b"] });
    await harness.until("the first namespace", () => keys.length === 1);
    expect(informer.hasSynced).toBe(false);
    release();
    await informer.synced();
    expect(keys).toEqual(["a/p", "b/q"]);
  });

  test("requests only objects that match its label selector", async () => {
    create("p", "a", { labels: { app: "kvorum" } });
    create("q", "a", { labels: { app: "other" } });
    const { informer } = startInformer({ labelSelector: "app=kvorum" });
    await informer.synced();
    expect(informer.list().map(({ metadata }) => metadata.name)).toEqual(["p"]);
    await waitForWatch();
    harness.kube.store.mergePatch(podTarget("p"), { metadata: { labels: { app: "other" } } }, writer);
    await harness.until("the removal of p from the cache", () => informer.list().length === 0);
  });

  test("reports the owners of an object that is created, changes its owner or is deleted", async () => {
    const { informer } = startInformer();
    const owners: string[] = [];
    informer.onIndexChange("owner", (key) => owners.push(key));
    await waitForWatch();
    create("p", "a", ownedBy("x"));
    create("unowned");
    await harness.until("the owner", () => owners.length === 1);
    expect(informer.byIndex("owner", "a/x").map(({ metadata }) => metadata.name)).toEqual(["p"]);
    harness.kube.store.mergePatch(podTarget("p"), { metadata: ownedBy("y") }, writer);
    await harness.until("both owners", () => owners.length === 3);
    harness.kube.store.delete(podTarget("p"), {});
    await harness.until("the last owner", () => owners.length === 4);
    expect(owners).toEqual(["a/x", "a/x", "a/y", "a/y"]);
  });

  test("drops the managed fields of other managers", async () => {
    create("p");
    const { informer } = startInformer();
    await informer.synced();
    expect(informer.get("a/p")?.metadata.managedFields).toEqual([]);
  });

  test("reports every key again at each resync, without calling the server", async () => {
    create("p");
    create("q");
    const { informer, keys } = startInformer({ resyncPeriodMs: 60_000 });
    await informer.synced();
    await waitForWatch();
    const calls = harness.kube.calls.length;
    harness.clock.advance(60_000);
    expect(keys).toEqual(["a/p", "a/q", "a/p", "a/q"]);
    expect(harness.kube.calls.length).toBe(calls);
  });

  test("returns the operator's own write at once, and ignores an older version that arrives later", async () => {
    const first = create("p");
    const { informer, keys } = startInformer();
    await informer.synced();
    harness.kube.mute();
    harness.kube.endWatches();
    const written = harness.kube.store.mergePatch(podTarget("p"), { metadata: { labels: { text: "ours" } } }, writer);
    informer.remember(written as unknown as Pod);
    expect(cachedLabel(informer, "p")).toBe("ours");
    informer.remember(first as unknown as Pod);
    expect(cachedLabel(informer, "p")).toBe("ours");
    expect(keys).toEqual(["a/p", "a/p"]);
  });
});

describe("an informer with a failing API server", () => {
  test("resumes the watch without relisting after a one-minute outage if its resource version is still valid", async () => {
    create("p");
    const { informer } = startInformer();
    await informer.synced();
    await waitForWatch();
    await harness.kube.down();
    const endMs = harness.clock.nowMs + 60_000;
    await harness.advanceUntil("a minute", () => harness.clock.nowMs > endMs, 500);
    expect(informer.get("a/p")).toBeDefined();
    await harness.kube.up();
    await expectWatchWorks(informer, "p", "after");
    expect(listCount()).toBe(1);
    expect(new Set(problems)).toEqual(new Set(["failed to watch pods: Unavailable"]));
    // Retries are at least 250 ms apart, and the delay grows.
    expect(problems.length).toBeLessThan(20);
  });

  test("syncs once a server that was down at startup comes back", async () => {
    create("p");
    await harness.kube.down();
    const { informer } = startInformer();
    await harness.advanceUntil("two failures", () => problems.length >= 2);
    await harness.kube.up();
    await harness.advanceUntil("a list", () => informer.hasSynced);
    expect(informer.list().length).toBe(1);
  });

  test.each(["as a response", "within the watch"])(
    "relists after 410 Gone %s, and drops objects that were deleted in the meantime",
    async (delivery) => {
      create("p");
      create("q");
      const { informer, keys } = startInformer();
      await informer.synced();
      await waitForWatch();
      harness.kube.mute();
      harness.kube.store.delete(podTarget("q"), {});
      create("r");
      if (delivery === "as a response")
        harness.kube.fail(({ verb }) => (verb === "watch" ? { kind: "status", code: 410 } : undefined), 1);
      else harness.kube.store.compact();
      const before = keys.length;
      // Stopping the server closes the watch that `mute` silenced.
      await harness.kube.down();
      await harness.kube.up();
      await harness.advanceUntil("the list", () => informer.get("a/r") !== undefined);
      expect(informer.get("a/q")).toBeUndefined();
      expect(keys.slice(before).toSorted()).toEqual(["a/q", "a/r"]);
      expect(listCount()).toBe(2);
      await expectWatchWorks(informer, "p", "after");
    },
  );

  test("retries a list after 429 and a watch after 503 until they succeed", async () => {
    create("p");
    harness.kube.fail(
      ({ verb }) => (verb === "list" ? { kind: "status", code: 429, retryAfterSeconds: 1 } : undefined),
      7,
    );
    harness.kube.fail(({ verb }) => (verb === "watch" ? { kind: "status", code: 503 } : undefined), 3);
    const { informer } = startInformer();
    await harness.advanceUntil("the list", () => informer.hasSynced);
    await harness.advanceUntil("the watch", () => harness.kube.watches === 1);
    await expectWatchWorks(informer, "p", "after");
    expect(listCount()).toBe(8);
  });

  test("abandons a watch that is silent for three minutes, and relists", async () => {
    create("p");
    const { informer } = startInformer();
    await informer.synced();
    await waitForWatch();
    await harness.settle();
    harness.kube.mute();
    setLabel("p", "unheard");
    await harness.settle();
    expect(cachedLabel(informer, "p")).toBeUndefined();
    harness.clock.advance(179_000);
    await harness.settle();
    expect(problems).toEqual([]);
    harness.clock.advance(1_000);
    await harness.until("the list", () => cachedLabel(informer, "p") === "unheard");
    expect(listCount()).toBe(2);
    expect(problems).toEqual(["failed to watch pods: Timeout"]);
    await expectWatchWorks(informer, "p", "after");
  });

  test("resumes from the last bookmark, so a compaction after an idle period causes no relist", async () => {
    create("p");
    const { informer } = startInformer();
    await informer.synced();
    await waitForWatch();
    harness.kube.store.advanceVersion(1000);
    harness.kube.bookmark();
    await harness.settle();
    harness.kube.store.compact();
    harness.kube.endWatches();
    await expectWatchWorks(informer, "p", "after");
    expect(listCount()).toBe(1);
  });

  test("backs off if the server closes each watch as soon as it starts", async () => {
    const { informer } = startInformer();
    await informer.synced();
    await waitForWatch();
    let closedWatches = 0;
    const endMs = harness.clock.nowMs + 60_000;
    await harness.advanceUntil(
      "a minute",
      () => {
        if (harness.kube.watches > 0) closedWatches++;
        harness.kube.endWatches();
        return harness.clock.nowMs > endMs;
      },
      250,
    );
    expect(closedWatches).toBeGreaterThan(3);
    expect(harness.kube.callsOf("watch").length).toBeLessThan(20);
  });

  test("accepts the state of a server that was rolled back", async () => {
    create("p");
    create("later");
    const { informer } = startInformer();
    await informer.synced();
    await waitForWatch();
    setLabel("p", "later");
    await harness.until("the label update", () => cachedLabel(informer, "p") === "later");
    await harness.kube.down();
    harness.kube.store.delete(podTarget("later"), {});
    harness.kube.store.setVersionBack(50);
    setLabel("p", "earlier");
    await harness.kube.up();
    // As on the real server, a watch from a future resource version delivers nothing.
    await harness.advanceUntil("the earlier state", () => cachedLabel(informer, "p") === "earlier", 1000);
    expect(informer.get("a/later")).toBeUndefined();
    await expectWatchWorks(informer, "p", "on from there");
  });

  test("reports a kind that is not installed", async () => {
    harness.kube.missing.add("v1/pods");
    startInformer();
    await harness.until("the problem", () => problems.length === 1);
    expect(problems[0]).toBe("failed to watch pods: is the Pod CRD installed?: NotFound");
  });

  test("sends no requests after it is stopped", async () => {
    const { informer } = startInformer();
    await informer.synced();
    await waitForWatch();
    informer.stop();
    await harness.until("no watch", () => harness.kube.watches === 0);
    const calls = harness.kube.calls.length;
    harness.clock.advance(3_600_000);
    await harness.settle();
    expect(harness.kube.calls.length).toBe(calls);
    expect(problems).toEqual([]);
  });
});
