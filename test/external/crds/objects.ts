import { backupJob } from "#/operator/resources/backup/backup-job.ts";
import { clientService } from "#/operator/resources/network/client-service.ts";
import { connectionConfig } from "#/operator/resources/network/connection-config.ts";
import { headlessService } from "#/operator/resources/network/headless-service.ts";
import { networkPolicy } from "#/operator/resources/network/network-policy.ts";
import { podDisruptionBudget } from "#/operator/resources/workload/pod-disruption-budget.ts";
import { memberClaim } from "#/operator/resources/storage/member-claim.ts";
import { podTemplate } from "#/operator/resources/pod/pod-template.ts";
import { restoreJob, type RestoreSource } from "#/operator/resources/restore/restore-job.ts";
import type { PodTemplate } from "#/operator/resources/kubernetes-objects.ts";
import { finalBackup, scheduledBackup } from "#/operator/resources/backup/requested-backup.ts";
import { restoredCluster } from "#/operator/resources/restore/restored-cluster.ts";
import { serviceAccount } from "#/operator/resources/workload/service-account.ts";
import { statefulSet } from "#/operator/resources/workload/stateful-set.ts";
import type { EtcdClusterSpecInput } from "#/operator/types/cluster/etcd-cluster-spec.ts";
import { FIELD_MANAGER } from "#/operator/types/names.ts";
import type { KubectlResult, BareApiServer } from "#/test/support/kubernetes/bare-api-server.ts";
import {
  BUCKET,
  etcdBackup,
  etcdBackupSchedule,
  etcdBackupStore,
  etcdCluster,
  etcdRestore,
  VOLUME,
} from "#/test/support/operator/operator-objects.ts";
import { PLATFORM } from "#/test/support/operator/operator-platform.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { inheritedFrom, withInheritedMetadata } from "#/operator/resources/inherited-metadata.ts";
import { PLATFORM_SETTINGS } from "./platform.ts";

const FULL_SPEC: EtcdClusterSpecInput = {
  service: {
    type: "LoadBalancer",
    annotations: { "example.com/inner": "true" },
    labels: { advertise: "bgp" },
    nodePort: 32_379,
    externalTrafficPolicy: "Local",
    loadBalancerClass: "example.com/inner",
    loadBalancerSourceRanges: ["192.0.2.0/24"],
  },
  access: {
    clients: [
      {
        namespaceSelector: { matchExpressions: [{ key: "team", operator: "In", values: ["a", "b"] }] },
        podSelector: {},
      },
      { ipBlock: { cidr: "192.0.2.0/24", except: ["192.0.2.1/32"] } },
    ],
  },
  version: "0.2.0",
  image: { digest: `sha256:${"a".repeat(64)}`, pullSecrets: [{ name: "registry" }] },
  storage: { size: "20Gi", storageClassName: "fast" },
  resources: { requests: { cpu: 1, memory: "1Gi" }, limits: { memory: "2Gi" } },
  scheduling: {
    podAntiAffinity: "Required",
    topologySpread: [
      { topologyKey: "rack", maxSkew: 2, whenUnsatisfiable: "DoNotSchedule", nodeTaintsPolicy: "Honor", minDomains: 2 },
    ],
    nodeSelector: { disk: "ssd" },
    tolerations: [{ key: "dedicated", operator: "Exists", effect: "NoExecute", tolerationSeconds: 60 }],
  },
  disruption: { unhealthyPodEvictionPolicy: "IfHealthyBudget", protectSurvivors: true },
};

const PLATFORM_CLUSTER = etcdCluster({ ...PLATFORM_SETTINGS, serviceAccount: {} }, "platform");

/** A bucket that is accessed through a ServiceAccount, on a server with a private CA. */
const SERVICE_ACCOUNT_STORE = etcdBackupStore({
  s3: {
    bucket: "backups",
    endpoint: "https://minio",
    caCertificateRef: { name: "authority" },
    serviceAccountName: "etcd-backups",
    stsEndpoint: "https://sts:4223/sts/tenant",
  },
});

/**
 * A namespace in which the API server rejects pods that violate the restricted profile of the Pod Security Standards.
 */
const RESTRICTED_NAMESPACE = {
  apiVersion: "v1",
  kind: "Namespace",
  metadata: { name: "ns", labels: { "pod-security.kubernetes.io/enforce": "restricted" } },
};

/**
 * Applies the objects from the operator's builders in the same way as the operator: server-side and with strict
 * validation. The objects of `builtObjects` are applied twice, because the second apply must also succeed and must
 * change nothing. Also checks that the pods satisfy the restricted Pod Security profile.
 */
export function checkBuiltObjects(server: BareApiServer, verdicts: Verdicts): void {
  const apply = (object: object) =>
    server.kubectl(
      ["apply", "--server-side", "--validate=strict", `--field-manager=${FIELD_MANAGER}`, "-f", "-", "-o", "json"],
      JSON.stringify(object),
    );
  apply(RESTRICTED_NAMESPACE);
  for (const [title, object] of builtObjects()) {
    const first = apply(object);
    const second = apply(object);
    const isSame = parseResourceVersion(second.text) === parseResourceVersion(first.text);
    const problem = !first.isDone
      ? first.text
      : !second.isDone
        ? second.text
        : isSame
          ? ""
          : "the second apply changed it";
    verdicts.check(problem === "", `built and applied: ${title}${problem && `\n       ${problem}`}`);
  }
  for (const [title, object] of createdObjects()) {
    const { isDone, text } = apply(object);
    verdicts.check(isDone, `built and created: ${title}${isDone ? "" : `\n       ${text}`}`);
  }
  const asRoot = { securityContext: { runAsUser: 0 }, containers: [{ name: "c", image: "i" }] };
  verdicts.check(!createPod(server, asRoot).isDone, "a restricted namespace refuses a pod that runs as root");
  for (const [title, template] of podTemplates()) {
    const { isDone, text } = createPod(server, template.spec);
    verdicts.check(isDone, `a restricted namespace accepts ${title}${isDone ? "" : `\n       ${text}`}`);
  }
}

/** Adds a data volume, because a claim template becomes a volume only in a StatefulSet's pods. */
function withVolume(template: PodTemplate): PodTemplate {
  const volumes = [...template.spec.volumes, { name: "data", emptyDir: {} }];
  return { ...template, spec: { ...template.spec, volumes } };
}

function createPod(server: BareApiServer, spec: object): KubectlResult {
  const pod = { apiVersion: "v1", kind: "Pod", metadata: { name: "p", namespace: "ns" }, spec };
  return server.kubectl(["create", "--validate=strict", "--dry-run=server", "-f", "-"], JSON.stringify(pod));
}

function builtObjects(): readonly (readonly [title: string, object: object])[] {
  const minimal = etcdCluster();
  const fullySpecified = etcdCluster(FULL_SPEC, "rich");
  const restore: RestoreSource = { store: etcdBackupStore(VOLUME), key: "a.db" };
  const budget = podDisruptionBudget(minimal, "x-kvorum", 3);
  const backup = etcdBackup();
  const upload = {
    purpose: "upload",
    key: "k",
    endpoint: "http://e:2379",
    backup: "b",
    backupUid: "b-uid",
    clusterUid: "u",
    clusterId: "c0de",
  } as const;
  return [
    ["StatefulSet", statefulSet(minimal, PLATFORM, { replicas: 1 })],
    ["StatefulSet with another number of pods", statefulSet(minimal, PLATFORM, { replicas: 3 })],
    [
      "StatefulSet whose volumes have grown",
      statefulSet(etcdCluster({ storage: { size: "40Gi" } }), PLATFORM, { replicas: 3, claim: { size: "10Gi" } }),
    ],
    ["StatefulSet of a fully specified cluster", statefulSet(fullySpecified, PLATFORM, { replicas: 3 })],
    [
      "StatefulSet with TLS",
      statefulSet(etcdCluster({}, "tls"), PLATFORM, { replicas: 3, preserved: { tlsMode: "Optional" } }),
    ],
    [
      "StatefulSet with a platform's settings",
      withInheritedMetadata(
        statefulSet(PLATFORM_CLUSTER, PLATFORM, { replicas: 3 }),
        inheritedFrom(PLATFORM_CLUSTER.spec),
      ),
    ],
    ["Job of a restore", restoreJob(minimal, restore, PLATFORM)],
    ["headless Service", headlessService(minimal)],
    ["client Service", clientService(minimal)],
    ["client Service with a node port", clientService(etcdCluster({ service: { type: "NodePort" } }))],
    ["client Service with a load balancer", clientService(etcdCluster({ service: { type: "LoadBalancer" } }))],
    ["client Service that is changed back to internal access", clientService(minimal)],
    ["client Service of a fully specified cluster", clientService(fullySpecified)],
    ["ConfigMap for applications", connectionConfig(minimal, { hasTls: true, ca: "a certificate", ordinals: [0] })],
    ["PodDisruptionBudget", budget ?? {}],
    ["NetworkPolicy", networkPolicy(fullySpecified, "kvorum-system")],
    ["ServiceAccount", serviceAccount(minimal, "x-kvorum")],
    [
      "Job that calls members with TLS",
      backupJob(
        {
          backup: etcdBackup({}, "tls"),
          store: etcdBackupStore(VOLUME),
          task: { ...upload, endpoint: "https://e:2379" },
        },
        PLATFORM,
      ),
    ],
    ["Job with a bucket", backupJob({ backup, store: etcdBackupStore(BUCKET), task: upload }, PLATFORM)],
    [
      "Job with a bucket and no keys",
      backupJob({ backup: etcdBackup({}, "role"), store: SERVICE_ACCOUNT_STORE, task: upload }, PLATFORM),
    ],
    ["EtcdBackup of a schedule", scheduledBackup(etcdBackupSchedule(), Date.UTC(2026, 10, 21))],
    [
      "EtcdBackup of a cluster that is deleted",
      finalBackup(etcdCluster({ finalBackup: { storeRef: { name: "s" } } }), 0, "Final") ?? {},
    ],
    [
      "Job with a volume",
      backupJob({ backup, store: etcdBackupStore(VOLUME), task: { purpose: "verify", key: "k" } }, PLATFORM),
    ],
  ];
}

/**
 * Returns the objects that are created once and never applied again. They have an initial status, which a second apply
 * would take over.
 */
function createdObjects(): readonly (readonly [title: string, object: object])[] {
  return [
    ["claim of a restore", memberClaim(etcdCluster(), 0)],
    ["EtcdCluster of a restore", restoredCluster(etcdRestore(), { storeRef: { name: "s" }, key: "a.db" })],
  ];
}

function podTemplates(): readonly (readonly [title: string, template: PodTemplate])[] {
  const store = etcdBackupStore(VOLUME);
  const job = backupJob({ backup: etcdBackup(), store, task: { purpose: "delete", key: "k" } }, PLATFORM);
  return [
    ["the pod of a member", withVolume(podTemplate(etcdCluster(), PLATFORM))],
    [
      "the pod of a member with a per-member certificate",
      withVolume(podTemplate(etcdCluster(), PLATFORM, { tlsMode: "Required", layout: "PerMember" })),
    ],
    ["the pod of a member with TLS", withVolume(podTemplate(etcdCluster(), PLATFORM, { tlsMode: "Required" }))],
    ["the pod of a restore Job", restoreJob(etcdCluster(), { store, key: "a.db" }, PLATFORM).spec.template],
    ["the pod of a member with a platform's settings", withVolume(podTemplate(PLATFORM_CLUSTER, PLATFORM))],
    [
      "the pod of a restore with a platform's settings",
      restoreJob(PLATFORM_CLUSTER, { store, key: "a.db" }, PLATFORM).spec.template,
    ],
    ["the pod of a Job", job.spec.template],
  ];
}

function parseResourceVersion(text: string): unknown {
  try {
    return (JSON.parse(text) as { readonly metadata: { readonly resourceVersion: string } }).metadata.resourceVersion;
  } catch {
    return undefined;
  }
}
