import { describe, expect, test } from "vitest";
import { backupJob } from "#/operator/resources/backup/backup-job.ts";
import type { Labels, NetworkPolicy } from "#/operator/resources/kubernetes-objects.ts";
import { networkPolicy } from "#/operator/resources/network/network-policy.ts";
import { podTemplate } from "#/operator/resources/pod/pod-template.ts";
import type { EtcdClusterSpecInput } from "#/operator/types/cluster/etcd-cluster-spec.ts";
import { must } from "#/server/lib/base/assert.ts";
import { etcdBackup, etcdBackupStore, etcdCluster, VOLUME } from "#/test/support/operator/operator-objects.ts";
import { PLATFORM } from "#/test/support/operator/operator-platform.ts";
import { allowsIngress, type Caller } from "#/test/support/kubernetes/network-policy.ts";

const OPERATOR_NAMESPACE = "kvorum-system";

/** Returns the NetworkPolicy of a cluster with the given access and Service settings. */
function policyOf(
  access: EtcdClusterSpecInput["access"],
  service: EtcdClusterSpecInput["service"] = {},
): NetworkPolicy | undefined {
  const cluster = etcdCluster({ service, ...(access && { access }) });
  return networkPolicy(cluster, OPERATOR_NAMESPACE);
}

const NAMESPACE = etcdCluster().metadata.namespace;
const labelsOf = (cluster: string): Labels => podTemplate(etcdCluster({}, cluster), PLATFORM).metadata.labels;
const backup = backupJob(
  { backup: etcdBackup(), store: etcdBackupStore(VOLUME), task: { purpose: "verify", key: "k" } },
  PLATFORM,
);

const CALLERS = {
  member: { namespace: NAMESPACE, labels: labelsOf("x") },
  "member of another cluster": { namespace: NAMESPACE, labels: labelsOf("y") },
  "member of the same name elsewhere": { namespace: "other", labels: labelsOf("x") },
  operator: { namespace: OPERATOR_NAMESPACE, labels: { "app.kubernetes.io/name": "kvorum-operator" } },
  backup: { namespace: NAMESPACE, labels: backup.spec.template.metadata.labels },
  application: { namespace: NAMESPACE, labels: { app: "shop" } },
  otherNamespaceApplication: { namespace: "other", labels: { app: "shop" } },
  monitoring: { namespace: "monitoring", labels: {} },
  outside: { address: "192.0.2.7" },
} as const satisfies Readonly<Record<string, Caller>>;

type CallerName = keyof typeof CALLERS;

/** Returns the names of the callers that the policy admits to a port. */
function admittedCallers(policy: NetworkPolicy | undefined, port: number): readonly string[] {
  return Object.entries(CALLERS).flatMap(([name, caller]) =>
    policy && allowsIngress(policy, caller, port) ? [name] : [],
  );
}

const OPERATOR_AND_BACKUP: readonly CallerName[] = ["operator", "backup"];

describe("a cluster's NetworkPolicy", () => {
  test.each<[string, EtcdClusterSpecInput["access"], readonly CallerName[]]>([
    [
      "the pods of its namespace by default",
      undefined,
      ["member", "member of another cluster", "operator", "backup", "application"],
    ],
    ["only the operator and backups if the list is empty", { clients: [] }, OPERATOR_AND_BACKUP],
    [
      "the listed pods, and no other clients",
      { clients: [{ podSelector: { matchLabels: { app: "shop" } } }] },
      [...OPERATOR_AND_BACKUP, "application"],
    ],
    [
      "whole namespaces",
      { clients: [{ namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "other" } } }] },
      ["member of the same name elsewhere", ...OPERATOR_AND_BACKUP, "otherNamespaceApplication"],
    ],
    ["external addresses", { clients: [{ ipBlock: { cidr: "192.0.2.0/24" } }] }, [...OPERATOR_AND_BACKUP, "outside"]],
  ])("the client port admits %s", (_, access, expected) => {
    expect(admittedCallers(policyOf(access), 2379)).toEqual(
      Object.keys(CALLERS).filter((name) => expected.includes(name as CallerName)),
    );
  });

  test("admits all clients if the Service is exposed externally, unless clients are listed", () => {
    for (const type of ["NodePort", "LoadBalancer"] as const) {
      expect(admittedCallers(policyOf(undefined, { type }), 2379)).toEqual(Object.keys(CALLERS));
      expect(admittedCallers(policyOf({ clients: [] }, { type }), 2379)).toEqual(OPERATOR_AND_BACKUP);
      expect(admittedCallers(policyOf(undefined, { type }), 2380)).toEqual(["member", "operator", "backup"]);
    }
  });

  test("admits only members, the operator and backups to the peer port, regardless of the client list", () => {
    for (const access of [undefined, { clients: [{ namespaceSelector: {} }] }])
      expect(admittedCallers(policyOf(access), 2380)).toEqual(["member", "operator", "backup"]);
  });

  test("admits only the monitoring namespace to the metrics port, unless other callers are listed", () => {
    expect(admittedCallers(policyOf(undefined), 2381)).toEqual(["monitoring"]);
    expect(admittedCallers(policyOf({ metrics: [{ podSelector: { matchLabels: { app: "shop" } } }] }), 2381)).toEqual([
      "application",
    ]);
    expect(admittedCallers(policyOf({ metrics: [] }), 2381)).toEqual([]);
  });

  test.each([
    ["true", true],
    ["false", false],
  ])("treats a namespace with the label kvorum.io/monitoring=%s as a monitoring namespace: %s", (value, expected) => {
    const caller = { namespace: "other", namespaceLabels: { "kvorum.io/monitoring": value }, labels: {} };
    expect(allowsIngress(must(policyOf(undefined)), caller, 2381)).toBe(expected);
  });

  test("admits all callers to the health port", () => {
    expect(admittedCallers(policyOf({ clients: [], metrics: [] }), 2382)).toEqual(Object.keys(CALLERS));
  });
});
