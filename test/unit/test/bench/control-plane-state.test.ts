import { expect, test } from "vitest";
import { stateDifferences, type DesiredState, type ObservedState } from "#/test/bench/control-plane/desired-state.ts";
import { checkedSizes, deploymentSizes } from "#/test/bench/control-plane/sizes.ts";
import type { KubeObject } from "#/test/external/server/api/control-plane/kube-api.ts";

function object(name: string, metadata: Partial<KubeObject["metadata"]> = {}): KubeObject {
  return { metadata: { name, uid: name, resourceVersion: "1", ...metadata } };
}

function pod(name: string, metadata: Partial<KubeObject["metadata"]> = {}): KubeObject {
  const labels = { deployment: "web", version: "2" };
  return { ...object(name, { namespace: "kept", labels, ...metadata }), status: { phase: "Running" } };
}

const DESIRED: DesiredState = new Map([["kept", { replicas: new Map([["web", 1]]), version: "2" }]]);
const SETTLED: ObservedState = {
  namespaces: [object("default"), object("kube-system"), object("kept")],
  deployments: [{ ...object("web"), spec: { replicas: 1 }, status: { readyReplicas: 1 } }],
  pods: [pod("a")],
};

test.each<[string, Partial<ObservedState>, readonly string[]]>([
  ["a settled cluster", {}, []],
  ["a missing pod", { pods: [] }, ["web: wanted 1; spec, ready, running are 1, 1, 0"]],
  ["a missing namespace", { namespaces: [] }, ["namespace kept is not there"]],
  ["an old version", { pods: [pod("a", { labels: { deployment: "web", version: "1" } })] }, ["pod a is still there"]],
  ["a terminating pod", { pods: [pod("a"), pod("b", { deletionTimestamp: "now" })] }, ["pod b is still there"]],
  [
    "a pod without a deployment",
    { pods: [pod("a"), pod("b", { labels: { version: "2" } })] },
    ["pod b is still there"],
  ],
  ["a deleted namespace", { namespaces: [object("kept"), object("rolled")] }, ["namespace rolled is still there"]],
  ["a deleted deployment", { deployments: [...SETTLED.deployments, object("old")] }, ["deployment old is still there"]],
])("the differences of %s", (_name, observed, expected) => {
  expect(stateDifferences(DESIRED, { ...SETTLED, ...observed })).toEqual(expected);
});

test.each([
  [0, {}],
  [20, { "web-0": 20 }],
  [45, { "web-0": 20, "web-1": 20, "web-2": 5 }],
])("%d pods are divided into %j", (pods, expected) => {
  expect(Object.fromEntries(deploymentSizes("web", pods))).toEqual(expected);
});

test("the rollout replaces three in ten pods by default, and at least one", () => {
  expect([1000, 1].map((pods) => checkedSizes({ nodes: 100, pods }).rollout)).toEqual([300, 1]);
});

test("sizes that the control plane could not reach are refused", () => {
  expect(() => checkedSizes({ nodes: 5, pods: 30, rollout: 31 })).toThrow("--rollout must not exceed the 30 pods");
  expect(() => checkedSizes({ nodes: 1, pods: 81 })).toThrow("81 pods need --nodes 2 or more");
  expect(checkedSizes({ nodes: 1, pods: 80, rollout: 80 })).toEqual({ nodes: 1, pods: 80, rollout: 80 });
});
