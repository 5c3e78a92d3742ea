import { describe, expect, test } from "vitest";
import { backupJob } from "../../../../../operator/resources/backup/backup-job.ts";
import type { Labels, NetworkPolicy } from "../../../../../operator/resources/kubernetes-objects.ts";
import { networkPolicy } from "../../../../../operator/resources/network/network-policy.ts";
import { podTemplate } from "../../../../../operator/resources/pod/pod-template.ts";
import type { EtcdClusterSpecInput } from "../../../../../operator/types/cluster/etcd-cluster-spec.ts";
import { must } from "../../../../../server/base/assert.ts";
import { etcdBackup, etcdBackupStore, etcdCluster, VOLUME } from "../../../../support/operator-objects.ts";
import { PLATFORM } from "../../../../support/operator-platform.ts";
import { allowsIngress, type Caller } from "../../../../support/network-policy.ts";

const OPERATOR_NAMESPACE = "kvorum-system";

/** Returns the NetworkPolicy of a cluster with the given access and Service settings. */
function policyOf(
  access: EtcdClusterSpecInput["access"],
  isRestricted = true,
  service: EtcdClusterSpecInput["service"] = {},
): NetworkPolicy | undefined {
  const cluster = etcdCluster({ service, ...(access && { access }) });
  return networkPolicy(cluster, { isRestricted, areMetricsOpen: false, operatorNamespace: OPERATOR_NAMESPACE });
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

describe("the ports of a cluster", () => {
  test.each<[string, EtcdClusterSpecInput["access"], readonly CallerName[]]>([
    [
      "the pods of its namespace, if nothing is said",
      undefined,
      ["member", "member of another cluster", "operator", "backup", "application"],
    ],
    ["nobody, for an empty list", { clients: [] }, OPERATOR_AND_BACKUP],
    [
      "who is named, and nobody else",
      { clients: [{ podSelector: { matchLabels: { app: "shop" } } }] },
      [...OPERATOR_AND_BACKUP, "application"],
    ],
    [
      "whole namespaces",
      { clients: [{ namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "other" } } }] },
      ["member of the same name elsewhere", ...OPERATOR_AND_BACKUP, "stranger"],
    ],
    ["addresses outside", { clients: [{ ipBlock: { cidr: "192.0.2.0/24" } }] }, [...OPERATOR_AND_BACKUP, "outside"]],
  ])("let clients in: %s", (_, access, expected) => {
    expect(admittedCallers(policyOf(access), 2379)).toEqual(
      Object.keys(CALLERS).filter((name) => expected.includes(name as CallerName)),
    );
  });

  test("let everybody in by a Service that is open to the outside, unless clients are named", () => {
    for (const type of ["NodePort", "LoadBalancer"] as const) {
      expect(admittedCallers(policyOf(undefined, true, { type }), 2379)).toEqual(Object.keys(CALLERS));
      expect(admittedCallers(policyOf({ clients: [] }, true, { type }), 2379)).toEqual(OPERATOR_AND_BACKUP);
      expect(admittedCallers(policyOf(undefined, true, { type }), 2380)).toEqual(["member", "operator", "backup"]);
    }
  });

  test("let in peers, the operator and backups alone, whoever the clients are", () => {
    for (const access of [undefined, { clients: [{ namespaceSelector: {} }] }])
      expect(admittedCallers(policyOf(access), 2380)).toEqual(["member", "operator", "backup"]);
  });

  test("let the monitoring alone in to metrics, or who is named", () => {
    expect(admittedCallers(policyOf(undefined), 2381)).toEqual(["monitoring"]);
    expect(admittedCallers(policyOf({ metrics: [{ podSelector: { matchLabels: { app: "shop" } } }] }), 2381)).toEqual([
      "application",
    ]);
    expect(admittedCallers(policyOf({ metrics: [] }), 2381)).toEqual([]);
  });

  test.each([
    ["true", true],
    ["false", false],
  ])("take a namespace with the label kvorum.io/monitoring=%s for the monitoring: %s", (value, expected) => {
    const caller = { namespace: "other", namespaceLabels: { "kvorum.io/monitoring": value }, labels: {} };
    expect(allowsIngress(must(policyOf(undefined)), caller, 2381)).toBe(expected);
  });

  test("let everybody in to health", () => {
    expect(admittedCallers(policyOf({ clients: [], metrics: [] }), 2382)).toEqual(Object.keys(CALLERS));
  });
});

test("without clients that are named it depends on the cluster whether there is one; None means none", () => {
  expect(policyOf(undefined, false)).toBeUndefined();
  expect(policyOf({ clients: [] }, false)).toBeDefined();
  expect(policyOf({ networkPolicy: "None", clients: [] })).toBeUndefined();
});
