import { afterEach, beforeEach, expect, test } from "vitest";
import { checksStoresSince } from "#/operator/kube/checks-stores-since.ts";
import { leaseKind } from "#/operator/kube/kinds.ts";
import { KubeHarness } from "#/test/support/fake-kube/kube-harness.ts";

let harness: KubeHarness;
beforeEach(async () => {
  harness = await KubeHarness.start();
});
afterEach(() => harness.stop());

test("a restarted operator gets the time of the first start", async () => {
  const [client, lease] = [harness.client(), { namespace: "operator", name: "kvorum-operator" }];
  await harness.advanceUntilSettled(client.create(leaseKind, { metadata: lease }));
  for (const nowMs of [5000, 9000])
    expect(await harness.advanceUntilSettled(checksStoresSince(client, lease, nowMs))).toBe(5000);
});
