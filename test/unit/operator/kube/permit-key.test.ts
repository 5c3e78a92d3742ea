import { afterEach, beforeEach, expect, test } from "vitest";
import { PERMIT_KEY_FIELD, permitKey } from "#/operator/kube/permit-key.ts";
import { KubeHarness, target } from "#/test/support/fake-kube/kube-harness.ts";

let harness: KubeHarness;
beforeEach(async () => {
  harness = await KubeHarness.start();
});
afterEach(() => harness.stop());

const secretTarget = target("v1/secrets", "operator", "kvorum-permit-key");
let generatedKeys = 0;
const generate = () => `key ${String(++generatedKeys)}`;
/** Reads or creates the key with which the operator signs permits. A permit allows a pod to start a member. */
const fetchKey = () => harness.advanceUntilSettled(permitKey(harness.client(), "operator", generate));

test("the key is generated once and then reused", async () => {
  const key = await fetchKey();
  expect(key).toMatch(/^key \d+$/);
  expect(await fetchKey()).toBe(key);
  const secret = harness.kube.store.get(secretTarget);
  expect(secret).toMatchObject({ type: "Opaque", immutable: true });
  expect(secret["data"]).toEqual({ [PERMIT_KEY_FIELD]: Buffer.from(key).toString("base64") });
  expect(harness.kube.writes.length).toBe(1);
});

test("a new Secret has the operator's own labels and annotations", async () => {
  const added = { labels: { team: "a" }, annotations: { owner: "b" } };
  await harness.advanceUntilSettled(permitKey(harness.client(), "operator", generate, added));
  expect(harness.kube.store.get(secretTarget).metadata).toMatchObject(added);
});

test("operators that start concurrently get the same key", async () => {
  const keys = await Promise.all([fetchKey(), fetchKey(), fetchKey()]);
  expect(new Set(keys).size).toBe(1);
});

test("a key is reused even if the response to its creation was lost", async () => {
  harness.kube.fail(({ verb }) => (verb === "create" ? { kind: "lost-answer" } : undefined), 1);
  const key = await fetchKey();
  expect(await fetchKey()).toBe(key);
});

test("a Secret without the key is never overwritten, and the error explains what to do", async () => {
  const secret = { apiVersion: "v1", kind: "Secret", metadata: { name: "kvorum-permit-key" }, data: { other: "eA==" } };
  harness.kube.store.create(secretTarget, secret, { manager: "somebody", isStatus: false });
  await expect(fetchKey()).rejects.toThrow(
    /Secret operator\/kvorum-permit-key has no "ed25519.pem": restore the Secret/,
  );
  expect(harness.kube.writes).toEqual([]);
});

test("fails with Forbidden if the operator may not read Secrets", async () => {
  harness.kube.fail(() => ({ kind: "status", code: 403, reason: "Forbidden" }));
  await expect(fetchKey()).rejects.toMatchObject({ fault: { kind: "Forbidden" } });
});
