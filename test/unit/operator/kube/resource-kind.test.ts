import { expect, test } from "vitest";
import { podKind, statefulSetKind } from "#/operator/kube/kinds.ts";
import { clusterKind } from "#/operator/kube/kvorum-kinds.ts";
import { resourcePath, type ResourceKind, type ResourceTarget } from "#/operator/kube/resource-kind.ts";

const nodeKind: ResourceKind = { apiVersion: "v1", kind: "Node", plural: "nodes", isNamespaced: false };

test.each<[kind: ResourceKind, target: ResourceTarget, path: string]>([
  [podKind, {}, "/api/v1/pods"],
  [podKind, { namespace: "a" }, "/api/v1/namespaces/a/pods"],
  [podKind, { namespace: "a", name: "x-0" }, "/api/v1/namespaces/a/pods/x-0"],
  [statefulSetKind, { namespace: "a", name: "x" }, "/apis/apps/v1/namespaces/a/statefulsets/x"],
  [
    clusterKind,
    { namespace: "a", name: "x", subresource: "status" },
    "/apis/kvorum.io/v1alpha1/namespaces/a/etcdclusters/x/status",
  ],
  [nodeKind, { namespace: "", name: "n" }, "/api/v1/nodes/n"],
  [podKind, { namespace: "a/../b", name: "x?y" }, "/api/v1/namespaces/a%2F..%2Fb/pods/x%3Fy"],
])("the path for kind %j and target %j is %s", (kind, target, path) => {
  expect(resourcePath(kind, target)).toBe(path);
});

test("rejects a name without a namespace for a namespaced kind", () => {
  expect(() => resourcePath(podKind, { name: "x" })).toThrow("Pod x: this kind is namespaced");
});
