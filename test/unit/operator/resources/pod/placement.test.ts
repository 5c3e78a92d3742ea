import { expect, test } from "vitest";
import { memberPlacement } from "../../../../../operator/resources/pod/placement.ts";
import type { EtcdClusterSpecInput } from "../../../../../operator/types/cluster/etcd-cluster-spec.ts";
import { memberSelector } from "../../../../../operator/types/names.ts";
import { etcdCluster } from "../../../../support/operator-objects.ts";

const placementOf = (scheduling: EtcdClusterSpecInput["scheduling"] = {}) =>
  memberPlacement("x", etcdCluster({ scheduling }).spec.scheduling);
const otherMembers = { labelSelector: { matchLabels: memberSelector("x") } };
const sameNodeTerm = { ...otherMembers, topologyKey: "kubernetes.io/hostname" };

test("by default Kubernetes is told to prefer another node and another zone for each member", () => {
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

test("Required tells Kubernetes to rather leave a pod pending", () => {
  expect(placementOf({ podAntiAffinity: "Required" }).affinity).toEqual({
    podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [sameNodeTerm] },
  });
});

test("None and an empty spread tell Kubernetes nothing", () => {
  expect(placementOf({ podAntiAffinity: "None", topologySpread: [] })).toEqual({});
});

test("a spread of one's own takes the place of the default, and counts this cluster's members alone", () => {
  const topologySpread = [{ topologyKey: "rack", maxSkew: 2, whenUnsatisfiable: "DoNotSchedule" }] as const;
  expect(placementOf({ topologySpread }).topologySpreadConstraints).toEqual([
    { ...otherMembers, topologyKey: "rack", maxSkew: 2, whenUnsatisfiable: "DoNotSchedule" },
  ]);
});

test("what nodes are allowed is handed on as it is", () => {
  const scheduling = {
    nodeSelector: { disk: "ssd" },
    tolerations: [{ key: "dedicated", operator: "Exists", effect: "NoSchedule" }],
    priorityClassName: "high",
  } as const;
  expect(placementOf(scheduling)).toMatchObject(scheduling);
});
