import { expect, test } from "vitest";
import type { KubeObject } from "#/test/external/server/api/control-plane/kube-api.ts";
import { unsettledReasons } from "#/test/external/server/api/control-plane/settled.ts";

const DESIRED = new Map([["web", 2]]);

function deployment(replicas: number, readyReplicas: number, observedGeneration = 3): KubeObject {
  const metadata = { name: "web", uid: "web", resourceVersion: "9", generation: 3 };
  return { metadata, spec: { replicas }, status: { readyReplicas, observedGeneration } };
}

function pod(name: string, phase = "Running", deletionTimestamp?: string): KubeObject {
  const metadata = { name, uid: name, resourceVersion: "9", labels: { deployment: "web" } };
  return {
    metadata: { ...metadata, ...(deletionTimestamp !== undefined && { deletionTimestamp }) },
    status: { phase },
  };
}

test("a deployment with two desired, two ready and two running pods is settled", () => {
  expect(unsettledReasons(DESIRED, [deployment(2, 2)], [pod("a"), pod("b"), pod("c", "Running", "now")])).toEqual([]);
});

test("a deployment with no desired replicas and no pods is settled", () => {
  const { metadata } = deployment(0, 0);
  const emptyDeployment: KubeObject = { metadata, spec: { replicas: 0 }, status: { observedGeneration: 3 } };
  expect(unsettledReasons(new Map([["web", 0]]), [emptyDeployment], [])).toEqual([]);
});

test.each<readonly [string, readonly KubeObject[], readonly KubeObject[], string]>([
  ["is missing", [], [], "web is not there"],
  [
    "has the size of an earlier round",
    [deployment(1, 1)],
    [pod("a")],
    "web: wanted 2; spec, ready, running are 1, 1, 1",
  ],
  ["is not ready", [deployment(2, 1)], [pod("a"), pod("b")], "web: wanted 2; spec, ready, running are 2, 1, 2"],
  ["has lost a pod", [deployment(2, 2)], [pod("a")], "web: wanted 2; spec, ready, running are 2, 2, 1"],
  [
    "has a pod that is pending",
    [deployment(2, 2)],
    [pod("a"), pod("b", "Pending")],
    "web: wanted 2; spec, ready, running are 2, 2, 1",
  ],
  [
    "has not been observed since it was changed",
    [deployment(2, 2, 2)],
    [pod("a"), pod("b")],
    "web: its newest generation was not observed",
  ],
])("a deployment that %s is not settled", (_label, deployments, pods, reason) => {
  expect(unsettledReasons(DESIRED, deployments, pods)).toEqual([reason]);
});
