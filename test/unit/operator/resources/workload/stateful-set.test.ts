import { expect, test } from "vitest";
import { statefulSet } from "#/operator/resources/workload/stateful-set.ts";
import type { EtcdClusterSpecInput } from "#/operator/types/cluster/etcd-cluster-spec.ts";
import { LABELS, memberSelector } from "#/operator/types/names.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { PLATFORM } from "#/test/support/operator/operator-platform.ts";

const buildStatefulSet = (spec: EtcdClusterSpecInput = {}, claimSize?: string) =>
  statefulSet(etcdCluster(spec), PLATFORM, {
    replicas: 2,
    ...(claimSize !== undefined && { claim: { size: claimSize } }),
  });

test("Kubernetes starts all pods at once, restarts none by itself, and keeps every claim", () => {
  expect(buildStatefulSet({ deletionPolicy: "Delete" }).spec).toMatchObject({
    podManagementPolicy: "Parallel",
    updateStrategy: { type: "OnDelete" },
    persistentVolumeClaimRetentionPolicy: { whenDeleted: "Retain", whenScaled: "Retain" },
    serviceName: "x-peers",
  });
});

test("the replica count comes from the plan, not from the spec", () => {
  expect(buildStatefulSet({ replicas: 5 }).spec.replicas).toBe(2);
});

test("the selector matches the template's pods", () => {
  const { selector, template } = buildStatefulSet().spec;
  expect(selector.matchLabels).toEqual(memberSelector("x"));
  expect(template.metadata.labels).toMatchObject(selector.matchLabels);
});

test("the claim template has the cluster's UID, storage class and size", () => {
  const [claim] = buildStatefulSet({ storage: { size: "20Gi", storageClassName: "fast" } }).spec.volumeClaimTemplates;
  expect(claim?.metadata).toMatchObject({ name: "data", labels: { [LABELS.clusterUid]: "uid-of-x" } });
  expect(claim?.spec).toMatchObject({
    accessModes: ["ReadWriteOnce"],
    storageClassName: "fast",
    resources: { requests: { storage: "20Gi" } },
  });
});

test("without a StorageClass the default one is used", () => {
  expect(buildStatefulSet().spec.volumeClaimTemplates[0]?.spec).not.toHaveProperty("storageClassName");
});

test("a larger storage size leaves the claim template unchanged, because it is immutable", () => {
  const grown = buildStatefulSet({ storage: { size: "20Gi" } }, "10Gi").spec;
  expect(grown.volumeClaimTemplates[0]?.spec.resources.requests.storage).toBe("10Gi");
});

test("the StatefulSet is owned by its cluster", () => {
  expect(buildStatefulSet().metadata.ownerReferences).toEqual([
    {
      apiVersion: "kvorum.io/v1alpha1",
      kind: "EtcdCluster",
      name: "x",
      uid: "uid-of-x",
      controller: true,
      blockOwnerDeletion: true,
    },
  ]);
});
