import { expect, test } from "vitest";
import type { StoredPod } from "../../../../../operator/controllers/cluster/cluster-objects.ts";
import { UnresponsiveTracker } from "../../../../../operator/controllers/cluster/unresponsive-tracker.ts";

function pod(uid: string, state: object): StoredPod {
  const container = { name: "member", image: "", imageID: "", ready: false, restartCount: 0, state };
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: uid, uid, resourceVersion: "1" },
    status: { containerStatuses: [container] },
  };
}

const running = pod("a", { running: {} });

test("tracks a pod from when it is first found unresponsive until it responds, but not before its container starts", () => {
  const tracker = new UnresponsiveTracker();
  const pulling = pod("b", { waiting: { reason: "ContainerCreating" } });
  expect([...tracker.update("c", [running, pulling], 1000)]).toEqual([["a", 1000]]);
  expect([...tracker.update("c", [running], 5000)]).toEqual([["a", 1000]]);
  expect([...tracker.update("c", [], 6000)]).toEqual([]);
  expect([...tracker.update("c", [running], 7000)]).toEqual([["a", 7000]]);
  tracker.forget("c");
  expect([...tracker.update("c", [running], 8000)]).toEqual([["a", 8000]]);
});

test("a running sidecar does not make a member count as unresponsive before its own container starts", () => {
  const pulling = pod("b", { waiting: { reason: "ContainerCreating" } });
  const sidecars = (running.status?.containerStatuses ?? []).map((containerStatus) => ({
    ...containerStatus,
    name: "linkerd-proxy",
  }));
  const status = { containerStatuses: [...sidecars, ...(pulling.status?.containerStatuses ?? [])] };
  expect(new UnresponsiveTracker().update("c", [{ ...pulling, status }], 1000).size).toBe(0);
});
