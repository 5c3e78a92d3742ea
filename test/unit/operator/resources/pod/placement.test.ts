import { expect, test } from "vitest";
import { memberPlacement } from "#/operator/resources/pod/placement.ts";
import type { EtcdClusterSpecInput } from "#/operator/types/cluster/etcd-cluster-spec.ts";
import { memberSelector } from "#/operator/types/names.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";

const placementOf = (scheduling: EtcdClusterSpecInput["scheduling"] = {}) =>
  memberPlacement("x", etcdCluster({ scheduling }).spec.scheduling);
const otherMembers = { labelSelector: { matchLabels: memberSelector("x") } };
const sameNodeTerm = { ...otherMembers, topologyKey: "kubernetes.io/hostname" };

test("by default, members prefer different nodes and zones", () => {
  expect(placementOf()).toEqual({
    affinity: {
      podAntiAffinity: {
        preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: sameNodeTerm }],
      },
    },
    topologySpreadConstraints: [
      { ...otherMembers, topologyKey: "topology.kubernetes.io/zone", maxSkew: 1, whenUnsatisfiable: "ScheduleAnyway" },
    ],
  });
});

test("podAntiAffinity Required makes the anti-affinity a hard constraint", () => {
  expect(placementOf({ podAntiAffinity: "Required" }).affinity).toEqual({
    podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [sameNodeTerm] },
  });
});

test("podAntiAffinity None and an empty topologySpread add no constraints", () => {
  expect(placementOf({ podAntiAffinity: "None", topologySpread: [] })).toEqual({});
});

test("a custom topologySpread replaces the default, and counts only this cluster's members", () => {
  const topologySpread = [{ topologyKey: "rack", maxSkew: 2, whenUnsatisfiable: "DoNotSchedule" }] as const;
  expect(placementOf({ topologySpread }).topologySpreadConstraints).toEqual([
    { ...otherMembers, topologyKey: "rack", maxSkew: 2, whenUnsatisfiable: "DoNotSchedule" },
  ]);
});

test("the node selector, tolerations and priority class are passed through unchanged", () => {
  const scheduling = {
    nodeSelector: { disk: "ssd" },
    tolerations: [{ key: "dedicated", operator: "Exists", effect: "NoSchedule" }],
    priorityClassName: "high",
  } as const;
  expect(placementOf(scheduling)).toMatchObject(scheduling);
});

test("a topologySpread passes on nodeTaintsPolicy and minDomains", () => {
  const spread = {
    topologyKey: "rack",
    maxSkew: 1,
    whenUnsatisfiable: "DoNotSchedule",
    nodeTaintsPolicy: "Honor",
    minDomains: 2,
  } as const;
  expect(placementOf({ topologySpread: [spread] }).topologySpreadConstraints).toMatchObject([spread]);
});
