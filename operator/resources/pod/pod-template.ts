import { isIncarnationOf, incarnationLabels, incarnationOf } from "../../types/cluster/incarnation.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import {
  ANNOTATIONS,
  clusterLabels,
  MEMBER_CONTAINER,
  memberObjectName,
  peerHostSuffix,
  PORTS,
} from "../../types/names.ts";
import type { TlsMode } from "../../types/cluster-spec/tls-schema.ts";
import { containerCommands, type PodWithCommands } from "./container-commands.ts";
import { DATA_FOLDER } from "../jobs/backup-commands.ts";
import { CERTIFICATE_MOUNT, certificateVolume, memberCertificatesVolume } from "../tls/certificate-volume.ts";
import { releaseArguments, type EtcdRelease } from "./etcd-release.ts";
import { tlsArguments } from "../tls/tls-mode.ts";
import { allowedPeerNames } from "../tls/cluster-certificates.ts";
import type { Container, EnvVar, PodSpec, PodTemplate, Probe } from "../kubernetes-objects.ts";
import { DATA_VOLUME } from "../storage/member-claim.ts";
import { hasHealthPort, memberImage } from "./member-image.ts";
import { memberResources } from "./member-resources.ts";
import type { SecretLayout } from "../tls/member-secrets.ts";
import { memberPlacement } from "./placement.ts";
import type { Platform } from "../platform.ts";
import { userMetadata, withPodMetadata } from "./pod-metadata.ts";
import { CONTAINER_SECURITY, podSecurity } from "./pod-security.ts";
import { type Quota, serverArguments } from "./server-arguments.ts";
import { templateHash } from "../workload/template-hash.ts";

const INCARNATION_FLAG = "--cluster-uid=";

/** What the spec does not say, and what a template keeps that there is: pods are not restarted because of it. */
export interface PreservedSettings {
  /** Half of the wanted volume if nothing is said. */
  readonly quota?: Quota;
  /** Name of the ServiceAccount; that of new clusters if nothing is said. */
  readonly account?: string;
  /** How the members take clients for now; Disabled if nothing is said. */
  readonly tlsMode?: TlsMode;
  /** Shared if nothing is said. */
  readonly layout?: SecretLayout;
  /** 3.6 if nothing is said. */
  readonly release?: EtcdRelease;
}

/** Tells Kubernetes what a member's pod is. It knows nothing of backups: a restore has filled its volume before. */
export function podTemplate(cluster: EtcdCluster, platform: Platform, preserved: PreservedSettings = {}): PodTemplate {
  const spec = podSpec(cluster, platform, preserved);
  const userEntries = userMetadata(cluster.spec);
  const operatorMetadata = {
    labels: { ...clusterLabels(cluster.metadata.name), ...incarnationLabels(cluster) },
    // Without podMetadata the hash covers the spec alone, as it does in stored StatefulSets.
    annotations: { [ANNOTATIONS.templateHash]: templateHash(userEntries ? [spec, userEntries] : spec) },
  };
  return { metadata: withPodMetadata(operatorMetadata, cluster.spec), spec };
}

function podSpec(cluster: EtcdCluster, platform: Platform, preserved: PreservedSettings): PodSpec {
  const { account, tlsMode = "Disabled", layout } = preserved;
  const { metadata, spec } = cluster;
  const { pullSecrets } = spec.image;
  const certificates =
    layout === "PerMember" ? memberCertificatesVolume(metadata.name) : certificateVolume(metadata.name, "Members");
  return {
    serviceAccountName: account ?? memberObjectName(metadata.name),
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    // Time for a leader to hand over and for the last batch to reach the disk.
    terminationGracePeriodSeconds: 30,
    securityContext: podSecurity(platform),
    ...memberPlacement(metadata.name, spec.scheduling),
    ...(pullSecrets && pullSecrets.length > 0 && { imagePullSecrets: pullSecrets }),
    containers: [memberContainer(cluster, platform, preserved)],
    // The data volume comes from the claim template.
    volumes: [{ name: "tmp", emptyDir: {} }, ...(tlsMode === "Disabled" ? [] : [certificates])],
  };
}

function memberContainer(cluster: EtcdCluster, platform: Platform, preserved: PreservedSettings): Container {
  const { spec } = cluster;
  const hasTls = (preserved.tlsMode ?? "Disabled") !== "Disabled";
  const resources = memberResources(spec);
  const fallbackProbePort = hasTls ? "metrics" : "client";
  return {
    name: MEMBER_CONTAINER,
    image: memberImage(spec, platform),
    imagePullPolicy: spec.image.pullPolicy,
    command: memberCommand(cluster, platform, preserved),
    env: POD_ENV,
    ports: [
      { name: "client", containerPort: PORTS.client, protocol: "TCP" },
      { name: "peer", containerPort: PORTS.peer, protocol: "TCP" },
      { name: "metrics", containerPort: PORTS.metrics, protocol: "TCP" },
      ...(hasHealthPort(spec) ? [{ name: "health", containerPort: PORTS.health, protocol: "TCP" } as const] : []),
    ],
    // A kubelet has no certificate.
    ...probes(hasHealthPort(spec) ? "health" : fallbackProbePort),
    ...(resources && { resources }),
    securityContext: CONTAINER_SECURITY,
    terminationMessagePolicy: "FallbackToLogsOnError",
    volumeMounts: [
      { name: DATA_VOLUME, mountPath: DATA_FOLDER },
      { name: "tmp", mountPath: "/tmp" },
      ...(hasTls ? [CERTIFICATE_MOUNT] : []),
    ],
  };
}

function memberCommand(
  cluster: EtcdCluster,
  { permitPublicKey }: Platform,
  { quota, tlsMode = "Disabled", layout = "Shared", release = "v3.6" }: PreservedSettings,
): readonly string[] {
  const { metadata, spec } = cluster;
  return [
    "/kvorum/dist/bin/kvorum",
    "member",
    `${INCARNATION_FLAG}${incarnationOf(cluster)}`,
    `--permit-public-key=${permitPublicKey}`,
    `--peer-host-suffix=${peerHostSuffix(metadata)}`,
    `--data-dir=${DATA_FOLDER}`,
    ...(hasHealthPort(spec) ? [`--health-port=${String(PORTS.health)}`] : []),
    ...tlsArguments(tlsMode, layout),
    "--",
    ...(tlsMode === "Disabled" ? [] : [`--peer-cert-allowed-cn=${allowedPeerNames(metadata.name).join(",")}`]),
    ...releaseArguments(release),
    ...serverArguments(spec, quota),
  ];
}

/** Whether a member's pod is for the data of that life. */
export function belongsToIncarnation(pod: PodWithCommands, incarnation: string): boolean {
  return podIncarnations(pod).includes(incarnation);
}

/** Whether a member's pod is of that EtcdCluster, whatever data it is for, and not of one that had the name before. */
export function belongsToCluster(pod: PodWithCommands, clusterUid: string): boolean {
  return podIncarnations(pod).some((incarnation) => isIncarnationOf(clusterUid, incarnation));
}

function podIncarnations(pod: PodWithCommands): readonly string[] {
  return containerCommands(pod)
    .filter((argument) => argument.startsWith(INCARNATION_FLAG))
    .map((argument) => argument.slice(INCARNATION_FLAG.length));
}

const POD_ENV: readonly EnvVar[] = [
  { name: "POD_NAME", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
  { name: "POD_UID", valueFrom: { fieldRef: { fieldPath: "metadata.uid" } } },
  { name: "POD_NAMESPACE", valueFrom: { fieldRef: { fieldPath: "metadata.namespace" } } },
];

/**
 * Readiness takes a member out of the client Service within seconds. Liveness ends a process only after a minute without
 * any answer: a restart heals neither a slow disk nor a lost quorum, and costs an election.
 */
function probes(port: string): Pick<Container, "startupProbe" | "livenessProbe" | "readinessProbe"> {
  const probe = (path: string, periodSeconds: number, failureThreshold: number): Probe => ({
    httpGet: { path, port },
    periodSeconds,
    timeoutSeconds: 5,
    failureThreshold,
  });
  return {
    startupProbe: probe("/livez", 2, 90),
    livenessProbe: probe("/livez", 10, 6),
    readinessProbe: probe("/readyz", 5, 2),
  };
}
