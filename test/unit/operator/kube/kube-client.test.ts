import { afterEach, beforeEach, describe, expect, test } from "vitest";
import type { FinishedCall } from "#/operator/kube/api-call.ts";
import { podKind, statefulSetKind } from "#/operator/kube/kinds.ts";
import type { KubeClient, WatchEvent } from "#/operator/kube/kube-client.ts";
import { KubeError, type KubeFault } from "#/operator/kube/kube-error.ts";
import type { KubeObject } from "#/operator/kube/kube-object.ts";
import { KubeHarness, target } from "#/test/support/fake-kube/kube-harness.ts";
import { scriptedServer } from "#/test/support/network/scripted-server.ts";

let harness: KubeHarness;
let client: KubeClient;
const calls: FinishedCall[] = [];

beforeEach(async () => {
  harness = await KubeHarness.start();
  calls.length = 0;
  client = harness.client({ observe: (call) => calls.push(call) });
});
afterEach(() => harness.stop());

const pod = (name: string, labels: Record<string, string> = {}) => ({
  metadata: { name, namespace: "default", labels },
});
const page = (token) => JSON.stringify({ metadata: { resourceVersion: "1", continue: token }, items: [pod("p")] });
const db = { namespace: "default", name: "db" };

async function expectKubeError(promise: Promise<unknown>): Promise<KubeError> {
  try {
    await harness.advanceUntilSettled(promise, 500);
  } catch (error) {
    if (error instanceof KubeError) return error;
    throw error;
  }
  throw new Error("the call succeeded unexpectedly");
}

describe("verbs", () => {
  test("an object is created, read, replaced, patched, applied and deleted", async () => {
    const created = await client.create(podKind, pod("db"));
    expect(created).toMatchObject({ apiVersion: "v1", kind: "Pod", metadata: { name: "db", namespace: "default" } });
    expect(await client.get(podKind, db)).toEqual(created);
    const updated = await client.update(podKind, { ...created, spec: { nodeName: "a" } } as KubeObject);
    expect(updated).toMatchObject({ spec: { nodeName: "a" } });
    await client.mergePatch(podKind, { ...db, subresource: "status" }, { status: { phase: "Running" } });
    expect(await client.get(podKind, db)).toMatchObject({ spec: { nodeName: "a" }, status: { phase: "Running" } });
    const applied = await client.apply(podKind, pod("db", { app: "kvorum" }));
    expect(applied.metadata).toMatchObject({ labels: { app: "kvorum" }, managedFields: expect.anything() as unknown });
    await client.delete(podKind, db);
    expect(await client.find(podKind, db)).toBeUndefined();
    expect(calls.map(({ verb, resource, code }) => `${verb} ${resource} ${code}`)).toEqual([
      "create pods 201",
      "get pods 200",
      "update pods 200",
      "patch pods/status 200",
      "get pods 200",
      "apply pods 200",
      "delete pods 200",
      "get pods 404",
    ]);
  });

  test("a server-side apply is forced, names its field manager, and uses the apply media type", async () => {
    await client.apply(statefulSetKind, { metadata: { name: "db", namespace: "default" } });
    const [call] = harness.kube.callsOf("apply");
    expect(Object.fromEntries(call!.query)).toEqual({ fieldManager: "kvorum-operator", force: "true" });
    expect(call!.headers).toMatchObject({ "content-type": "application/apply-patch+yaml", "user-agent": "test/1" });
    expect(call!.body).toMatchObject({ apiVersion: "apps/v1", kind: "StatefulSet" });
  });

  test("an update of an object that has changed is a conflict", async () => {
    const created = await client.create(podKind, pod("db"));
    await client.mergePatch(podKind, db, { metadata: { labels: { by: "another" } } });
    const { fault, status } = await expectKubeError(client.update(podKind, created));
    expect({ fault, status }).toEqual({ fault: { kind: "Conflict" }, status: 409 });
  });

  test("a deletion enforces its UID precondition and uses background propagation", async () => {
    const { metadata } = await client.create(podKind, pod("db"));
    const other = client.delete(podKind, db, { preconditions: { uid: "another" } });
    expect((await expectKubeError(other)).fault.kind).toBe("Conflict");
    await client.delete(podKind, db, {
      preconditions: { uid: metadata.uid, resourceVersion: metadata.resourceVersion },
    });
    expect(harness.kube.callsOf("delete").at(-1)?.body).toMatchObject({ propagationPolicy: "Background" });
  });
});

function createPods(count: number): void {
  for (let index = 0; index < count; index++) {
    const labels = { even: String(index % 2 === 0) };
    const name = `p${String(index).padStart(5, "0")}`;
    harness.kube.store.create(
      target("v1/pods", "default", name),
      { ...pod(name, labels) },
      { manager: "t", isStatus: false },
    );
  }
}

describe("lists", () => {
  test("a list is fetched in pages of 500, and every item has its kind and API version", async () => {
    createPods(1234);
    const { items, resourceVersion } = await client.list(podKind);
    expect(items.length).toBe(1234);
    expect(new Set(items.map(({ kind, apiVersion }) => `${apiVersion} ${kind}`))).toEqual(new Set(["v1 Pod"]));
    expect(resourceVersion).toBe(String(harness.kube.store.version));
    expect(harness.kube.callsOf("list").map(({ query }) => query.get("limit"))).toEqual(["500", "500", "500"]);
    // The requests omit the resource version, so that the server does not respond from its cache, which may be stale.
    expect(harness.kube.callsOf("list").every(({ query }) => query.get("resourceVersion") === null)).toBe(true);
  });

  test.each([
    ["an empty token ends a list", ["a", ""], 2],
    ["a missing token ends a list", ["a", undefined], 2],
    ["a repeated token makes a list start again without paging", ["a", "a", undefined], 1],
  ])("%s", async (_, tokens, count) => {
    const server = await scriptedServer(tokens.map((token) => ({ body: page(token) })));
    const { items } = await harness.client({ connection: { ...harness.connection, server: server.url } }).list(podKind);
    expect(items).toHaveLength(count);
    expect(server.requests).toHaveLength(tokens.length);
  });

  test("a list is fetched again without paging if the continue token expires", async () => {
    createPods(600);
    harness.kube.fail(({ query }) => {
      if (query.get("continue") === null) return undefined;
      // Simulates a compaction between two pages.
      harness.kube.store.advanceVersion(1);
      harness.kube.store.compact();
      return undefined;
    });
    const { items } = await client.list(podKind);
    expect(items.length).toBe(600);
    expect(harness.kube.callsOf("list").map(({ query }) => query.get("limit"))).toEqual(["500", "500", null]);
  });

  test("a list can be filtered by namespace and by label", async () => {
    createPods(4);
    await client.create(podKind, { metadata: { name: "else", namespace: "other" } });
    const names = async (selection: Parameters<KubeClient["list"]>[1]) =>
      (await client.list(podKind, selection)).items.map(({ metadata }) => metadata.name);
    expect(await names({ namespace: "other" })).toEqual(["else"]);
    expect(await names({ namespace: "default", labelSelector: "even=true" })).toEqual(["p00000", "p00002"]);
  });
});

describe("faults", () => {
  test.each<[code: number, reason: string, kind: KubeFault["kind"], attempts: number]>([
    [400, "BadRequest", "Invalid", 1],
    [401, "Unauthorized", "Unauthorized", 1],
    [403, "Forbidden", "Forbidden", 1],
    [404, "NotFound", "NotFound", 1],
    [409, "Conflict", "Conflict", 1],
    [409, "AlreadyExists", "AlreadyExists", 1],
    [410, "Expired", "Gone", 1],
    [415, "UnsupportedMediaType", "Invalid", 1],
    [422, "Invalid", "Invalid", 1],
    [429, "TooManyRequests", "TooManyRequests", 5],
    [500, "InternalError", "Unavailable", 5],
    [502, "", "Unavailable", 5],
    [503, "ServiceUnavailable", "Unavailable", 5],
    [504, "Timeout", "Timeout", 5],
  ])("%i %s maps to %s after %i attempts", async (code, reason, kind, attempts) => {
    harness.kube.fail(() => ({ kind: "status", code, reason }));
    const error = await expectKubeError(client.get(podKind, db));
    expect({ kind: error.fault.kind, status: error.status }).toEqual({ kind, status: code });
    expect(error.message).toBe("get pods default/db: as the test wants it");
    expect(harness.kube.calls.length).toBe(attempts);
  });

  test("an Invalid fault lists the fields that the server rejected", async () => {
    const cause = { field: "spec.replicas", reason: "FieldValueInvalid", message: "must be odd" };
    const body = JSON.stringify({ code: 422, reason: "Invalid", message: "no", details: { causes: [cause] } });
    harness.kube.fail(() => ({ kind: "status", code: 422, body }));
    const { fault } = await expectKubeError(client.create(podKind, pod("db")));
    expect(fault).toEqual({ kind: "Invalid", causes: [cause] });
  });

  test("a resource version that is ahead of the server, as after a restore from a backup, maps to Gone", async () => {
    const details = { causes: [{ reason: "ResourceVersionTooLarge", message: "Too large resource version" }] };
    const body = JSON.stringify({ code: 504, reason: "Timeout", message: "Too large resource version", details });
    harness.kube.fail(() => ({ kind: "status", code: 504, body }));
    expect((await expectKubeError(client.list(podKind))).fault).toEqual({ kind: "Gone" });
  });

  test.each([
    ["<html>Bad gateway</html>", "get pods default/db: <html>Bad gateway</html>"],
    ["", "get pods default/db: the API server returned HTTP status 418 without a message"],
    ["{}", "get pods default/db: the API server returned HTTP status 418 without a message"],
  ])("the error message describes a response that is not a Status: %j", async (body, message) => {
    harness.kube.fail(() => ({ kind: "status", code: 418, body }));
    expect((await expectKubeError(client.get(podKind, db))).message).toBe(message);
  });

  test("a 200 response that is not JSON is a failure", async () => {
    harness.kube.fail(() => ({ kind: "status", code: 200, body: "<html>" }));
    expect((await expectKubeError(client.get(podKind, db))).fault).toEqual({ kind: "Unavailable", isSent: true });
  });
});

const get = () => client.get(podKind, db);
const create = () => client.create(podKind, pod("db"));
const apply = () => client.apply(podKind, pod("db"));

describe("retries", () => {
  test.each<[what: string, verb: string, call: () => Promise<unknown>, attempts: number]>([
    ["reading", "get", get, 2],
    ["applying", "apply", apply, 2],
    ["creating, which may already have taken effect,", "create", create, 1],
  ])("after a connection reset, %s (%s) is retried only if it is idempotent", async (_label, _verb, call, attempts) => {
    harness.kube.fail(() => ({ kind: "reset" }), 1);
    await harness.advanceUntilSettled(call()).catch(() => {});
    expect(harness.kube.calls.length).toBe(attempts);
  });

  test("even a create is retried after 429, once the Retry-After delay has passed", async () => {
    harness.kube.fail(() => ({ kind: "status", code: 429, retryAfterSeconds: 3 }), 1);
    const startMs = harness.clock.nowMs;
    expect(await harness.advanceUntilSettled(create())).toMatchObject({ metadata: { name: "db" } });
    expect(harness.clock.nowMs - startMs).toBeGreaterThanOrEqual(3000);
    expect(harness.kube.calls.length).toBe(2);
  });

  test("a call fails at once if the Retry-After delay is long", async () => {
    harness.kube.fail(() => ({ kind: "status", code: 429, retryAfterSeconds: 60 }));
    const { fault } = await expectKubeError(get());
    expect(fault).toEqual({ kind: "TooManyRequests", retryAfterMs: 60_000 });
    expect(harness.kube.calls.length).toBe(1);
  });

  test("a call to an unreachable server fails after five attempts", async () => {
    await harness.kube.down();
    const startMs = harness.clock.nowMs;
    const { fault, message } = await expectKubeError(create());
    expect(fault).toEqual({ kind: "Unavailable", isSent: false });
    expect(message).toContain(`the API server at ${harness.kube.url} cannot be reached`);
    expect(calls.length).toBe(5);
    expect(harness.clock.nowMs - startMs).toBeLessThan(10_000);
  });

  test("a call succeeds if the server comes back between attempts", async () => {
    await harness.kube.down();
    const created = create();
    await harness.until("the first attempt", () => calls.length === 1);
    await harness.kube.up();
    expect(await harness.advanceUntilSettled(created)).toMatchObject({ metadata: { name: "db" } });
  });

  test("a call to an unresponsive server times out, and no attempt starts after a minute", async () => {
    harness.kube.fail(() => ({ kind: "hang" }));
    const startMs = harness.clock.nowMs;
    const { fault, message } = await expectKubeError(get());
    expect(fault.kind).toBe("Timeout");
    expect(message).toBe("get pods default/db: the API server did not respond for 30 s");
    expect(harness.kube.calls.length).toBeLessThanOrEqual(3);
    expect(harness.clock.nowMs - startMs).toBeLessThan(100_000);
  });

  test("a call is canceled when the caller aborts its signal", async () => {
    harness.kube.fail(() => ({ kind: "hang" }));
    const abortController = new AbortController();
    const call = client.get(podKind, db, { signal: abortController.signal });
    await harness.until("the request", () => harness.kube.calls.length === 1);
    abortController.abort();
    expect((await expectKubeError(call)).fault.kind).toBe("Cancelled");
    expect((await expectKubeError(client.get(podKind, db, { signal: abortController.signal }))).fault.kind).toBe(
      "Cancelled",
    );
    expect(harness.kube.calls.length).toBe(1);
  });
});

describe("leader fencing", () => {
  test("a client that is not the leader can read but cannot write", async () => {
    const fenced = harness.client({ mayWrite: () => false });
    await client.create(podKind, pod("db"));
    expect(await fenced.get(podKind, db)).toMatchObject({ metadata: { name: "db" } });
    const before = harness.kube.calls.length;
    const writes = [
      fenced.create(podKind, pod("x")),
      fenced.apply(podKind, pod("db")),
      fenced.mergePatch(podKind, db, {}),
      fenced.update(podKind, pod("db")),
      fenced.delete(podKind, db),
    ];
    const faults = await Promise.all(writes.map(async (write) => (await expectKubeError(write)).fault.kind));
    expect(new Set(faults)).toEqual(new Set(["NotLeader"]));
    expect(harness.kube.calls.length).toBe(before);
  });

  test("a client that loses leadership between two attempts does not retry", async () => {
    let isLeader = true;
    const fenced = harness.client({ mayWrite: () => isLeader });
    harness.kube.fail(() => {
      isLeader = false;
      return { kind: "status", code: 503 };
    });
    expect((await expectKubeError(fenced.apply(podKind, pod("db")))).fault.kind).toBe("NotLeader");
    expect(harness.kube.calls.length).toBe(1);
  });

  test("a client that loses leadership while it fetches credentials sends nothing", async () => {
    let isLeader = true;
    const { connection } = harness;
    const credentials = async () => {
      isLeader = false;
      return connection.credentials();
    };
    const fenced = harness.client({ mayWrite: () => isLeader, connection: { ...connection, credentials } });
    expect((await expectKubeError(fenced.apply(podKind, pod("db")))).fault.kind).toBe("NotLeader");
    expect(harness.kube.calls.length).toBe(0);
  });
});

const watchOptions = (resourceVersion: string) => ({ resourceVersion, timeoutSeconds: 600, idleTimeoutMs: 60_000 });

function startWatch(resourceVersion: string, signal = new AbortController().signal) {
  const events: WatchEvent<KubeObject>[] = [];
  const ended = (async () => {
    for await (const event of client.watch<KubeObject>(podKind, watchOptions(resourceVersion), signal))
      events.push(event);
  })();
  ended.catch(() => {});
  return { events, ended };
}

describe("watches", () => {
  test("a watch delivers past events, new events and bookmarks", async () => {
    const { metadata } = await client.create(podKind, pod("a"));
    await client.create(podKind, pod("b"));
    const { events } = startWatch(metadata.resourceVersion);
    await harness.until("the earlier event", () => events.length === 1);
    await client.mergePatch(podKind, { namespace: "default", name: "a" }, { metadata: { labels: { x: "y" } } });
    await client.delete(podKind, { namespace: "default", name: "b" });
    await harness.until("the new events", () => events.length === 3);
    harness.kube.store.advanceVersion(7);
    harness.kube.bookmark();
    await harness.until("the bookmark", () => events.length === 4);
    expect(
      events.map((event) => (event.type === "BOOKMARK" ? event : `${event.type} ${event.object.metadata.name}`)),
    ).toEqual([
      "ADDED b",
      "MODIFIED a",
      "DELETED b",
      { type: "BOOKMARK", resourceVersion: String(harness.kube.store.version) },
    ]);
  });

  test("a watch fails with Gone if its resource version was compacted", async () => {
    harness.kube.store.advanceVersion(10);
    harness.kube.store.compact();
    expect((await expectKubeError(startWatch("5").ended)).fault.kind).toBe("Gone");
  });

  test("a watch times out if it is idle for too long", async () => {
    const { events, ended } = startWatch(String(harness.kube.store.version));
    await harness.until("the watch", () => harness.kube.watches === 1);
    await harness.settle();
    harness.clock.advance(59_000);
    harness.kube.bookmark();
    await harness.until("a bookmark", () => events.length === 1);
    harness.clock.advance(59_000);
    harness.kube.bookmark();
    await harness.until("another bookmark", () => events.length === 2);
    harness.clock.advance(60_000);
    await expect(ended).rejects.toMatchObject({ fault: { kind: "Timeout" } });
  });

  test("a watch finishes when the server closes it, and is canceled when the caller aborts", async () => {
    const { ended } = startWatch(String(harness.kube.store.version));
    await harness.until("the watch", () => harness.kube.watches === 1);
    harness.kube.endWatches();
    await expect(ended).resolves.toBeUndefined();
    const abortController = new AbortController();
    const second = startWatch(String(harness.kube.store.version), abortController.signal);
    await harness.until("the watch", () => harness.kube.watches === 1);
    abortController.abort();
    await expect(second.ended).rejects.toMatchObject({ fault: { kind: "Cancelled" } });
    await harness.until("no watch", () => harness.kube.watches === 0);
  });
});
