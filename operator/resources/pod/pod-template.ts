import { isIncarnationOf, incarnationLabels, incarnationOf } from "../../types/cluster/incarnation.ts";
import { sourcePeerNames, takeOverTls } from "../../types/cluster/takeover-state.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import {
  ANNOTATIONS,
  clusterLabels,
  MEMBER_CONTAINER,
  memberObjectName,
  peerHostSuffix,
  PORTS,
  podName,
} from "../../types/names.ts";
import type { TlsMode } from "../../types/cluster-spec/tls-schema.ts";
import { containerCommands, type PodWithCommands } from "./container-commands.ts";
import { DATA_FOLDER } from "../jobs/backup-commands.ts";
import { CERTIFICATE_MOUNT, certificateVolume, memberCertificatesVolume } from "../tls/certificate-volume.ts";
import { releaseArguments } from "./etcd-release.ts";
import { tlsArguments } from "../tls/tls-mode.ts";
import { allowedPeerNames, memberCommonName } from "../tls/cluster-certificates.ts";
import type { Container, EnvVar, PodSpec, PodTemplate, Probe } from "../kubernetes-objects.ts";
import { DATA_VOLUME } from "../storage/member-claim.ts";
import { JUMP_HOLD_ENVIRONMENT } from "./jump-hold.ts";
import { memberImage } from "./member-image.ts";
import { memberResources } from "./member-resources.ts";
import type { SecretLayout } from "../tls/member-secrets.ts";
import { memberPlacement } from "./placement.ts";
import type { Platform } from "../platform.ts";
import { userMetadata, withPodMetadata } from "./pod-metadata.ts";
import { POLICY_ENVIRONMENT, POLICY_MOUNT, policyVolume } from "./policy-mount.ts";
import { CONTAINER_SECURITY, podSecurity } from "./pod-security.ts";
import { type Quota, serverArguments } from "./server-arguments.ts";
import { templateHash } from "../workload/template-hash.ts";
import { admittedPartner } from "../../types/cluster/partner-state.ts";
import type { EtcdClusterSpec } from "../../types/cluster/etcd-cluster-spec.ts";
import type { Settings } from "../../types/cluster/settings-schema.ts";

const INCARNATION_FLAG = "--cluster-uid=";
const PEER_NAMES_FLAG = "--peer-cert-allowed-cn=";

/** The effective settings that the template contains. */
export type PodSettings = Pick<Settings, "compatibility" | "autoCompaction" | "requests">;

/**
 * The template settings that do not come directly from the spec. An existing template keeps them, so that they cause no
 * pod restart.
 */
export interface PreservedSettings {
  /** The source of the backend quota. By default, the quota is half of `spec.storage.size`, up to 8 GiB. */
  readonly quota?: Quota;
  /** The name of the operator's ServiceAccount. Defaults to the name that new clusters use. */
  readonly serviceAccountName?: string;
  /** The members' TLS mode, which may be an intermediate step toward the mode in the spec. Defaults to Disabled. */
  readonly tlsMode?: TlsMode;
  /** Whether the members share one certificate Secret or have one each. Defaults to Shared. */
  readonly layout?: SecretLayout;
  /** Defaults to etcd 3.6, and to the spec's compaction and requests. */
  readonly settings?: PodSettings;
  /** Whether the pods mount the ConfigMap with the policy file. Defaults to false. */
  readonly policy?: boolean;
  /** Whether the members refuse clients. Defaults to false. */
  readonly holdsUntilJump?: boolean;
}

/**
 * Builds the pod template of a member. It contains nothing about backups, because a restore populates the volume before
 * the pod starts.
 */
export function podTemplate(cluster: EtcdCluster, platform: Platform, preserved: PreservedSettings = {}): PodTemplate {
  const spec = podSpec(cluster, platform, preserved);
  const userEntries = userMetadata(cluster.spec);
  const operatorMetadata = {
    labels: { ...clusterLabels(cluster.metadata.name), ...incarnationLabels(cluster) },
    // Without podMetadata, only the pod spec is hashed, so that the hash matches that of existing StatefulSets.
    annotations: {
      [ANNOTATIONS.templateHash]: templateHash(userEntries ? [spec, userEntries] : spec),
      ...(cluster.spec.serviceAccount?.name !== undefined && { [ANNOTATIONS.providedAccount]: "true" }),
    },
  };
  return { metadata: withPodMetadata(operatorMetadata, cluster.spec), spec };
}

function podSpec(cluster: EtcdCluster, platform: Platform, preserved: PreservedSettings): PodSpec {
  const { serviceAccountName, tlsMode = "Disabled", layout } = preserved;
  const { metadata, spec } = cluster;
  const { pullSecrets } = spec.image;
  const certificates =
    layout === "PerMember" ? memberCertificatesVolume(metadata.name) : certificateVolume(metadata.name, "Members");
  return {
    serviceAccountName: spec.serviceAccount?.name ?? serviceAccountName ?? memberObjectName(metadata.name),
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    // Allows a leader to transfer leadership, and the last batch to be written to disk.
    terminationGracePeriodSeconds: 30,
    securityContext: podSecurity(platform, spec.podSecurityContext),
    ...memberPlacement(metadata.name, spec.scheduling),
    ...(pullSecrets && pullSecrets.length > 0 && { imagePullSecrets: pullSecrets }),
    containers: [memberContainer(cluster, platform, preserved)],
    // The data volume comes from the claim template.
    volumes: [
      { name: "tmp", emptyDir: {} },
      ...(tlsMode === "Disabled" ? [] : [certificates]),
      ...(preserved.policy ? [policyVolume(metadata.name)] : []),
    ],
  };
}

function memberContainer(cluster: EtcdCluster, platform: Platform, preserved: PreservedSettings): Container {
  const { spec } = cluster;
  const hasTls = (preserved.tlsMode ?? "Disabled") !== "Disabled";
  const requests = preserved.settings?.requests;
  const resources = memberResources(requests ? { resources: { ...spec.resources, requests } } : spec);
  const sourceUrls = takeOverTls(cluster)?.peerURLs;
  return {
    name: MEMBER_CONTAINER,
    image: memberImage(spec, platform),
    imagePullPolicy: spec.image.pullPolicy,
    command: memberCommand(cluster, platform, preserved),
    env: [
      ...POD_ENV,
      ...(preserved.policy ? [POLICY_ENVIRONMENT] : []),
      ...(preserved.holdsUntilJump ? [JUMP_HOLD_ENVIRONMENT] : []),
      ...(sourceUrls ? [{ name: "KVORUM_CHECK_PEERS", value: sourceUrls.join(",").replaceAll("$", "$$$$") }] : []),
      ...partnerHostsEnvironment(spec),
      ...(spec.env ?? []),
    ],
    ports: [
      { name: "client", containerPort: PORTS.client, protocol: "TCP" },
      { name: "peer", containerPort: PORTS.peer, protocol: "TCP" },
      { name: "metrics", containerPort: PORTS.metrics, protocol: "TCP" },
      { name: "health", containerPort: PORTS.health, protocol: "TCP" },
    ],
    ...probes(),
    ...(resources && { resources }),
    securityContext: CONTAINER_SECURITY,
    terminationMessagePolicy: "FallbackToLogsOnError",
    volumeMounts: [
      { name: DATA_VOLUME, mountPath: DATA_FOLDER },
      { name: "tmp", mountPath: "/tmp" },
      ...(hasTls ? [CERTIFICATE_MOUNT] : []),
      ...(preserved.policy ? [POLICY_MOUNT] : []),
    ],
  };
}

function memberCommand(
  cluster: EtcdCluster,
  { permitPublicKey }: Platform,
  { quota, tlsMode = "Disabled", layout = "Shared", settings }: PreservedSettings,
): readonly string[] {
  const { metadata, spec } = cluster;
  const { compatibility = "v3.6", autoCompaction } = settings ?? {};
  const peerNames = new Set([...allowedPeerNames(metadata.name), ...sourcePeerNames(cluster)]);
  const partner = admittedPartner(cluster);
  if (partner) peerNames.add(memberCommonName(partner.name));
  return [
    "/kvorum/dist/bin/kvorum",
    "member",
    `${INCARNATION_FLAG}${incarnationOf(cluster)}`,
    `--permit-public-key=${permitPublicKey}`,
    `--peer-host-suffix=${peerHostSuffix(metadata)}`,
    `--data-dir=${DATA_FOLDER}`,
    `--health-port=${String(PORTS.health)}`,
    ...tlsArguments(tlsMode, layout),
    "--",
    ...(tlsMode === "Disabled" ? [] : [`${PEER_NAMES_FLAG}${[...peerNames].join(",")}`]),
    ...releaseArguments(compatibility),
    ...serverArguments({ ...spec, server: { ...spec.server, ...(autoCompaction && { autoCompaction }) } }, quota),
  ];
}

/** Returns the common names that a pod's peer port admits. */
export function admittedPeerNames(pod: PodWithCommands): readonly string[] {
  return flagValues(pod, PEER_NAMES_FLAG).flatMap((names) => names.split(","));
}

/**
 * Checks whether a member's pod was created for the given incarnation. An incarnation is a cluster's data from its
 * creation or an in-place restore until the next such restore.
 */
export function belongsToIncarnation(pod: PodWithCommands, incarnation: string): boolean {
  return flagValues(pod, INCARNATION_FLAG).includes(incarnation);
}

/**
 * Checks whether a member's pod belongs to any incarnation of this EtcdCluster, and not to an earlier cluster of the
 * same name.
 */
export function belongsToCluster(pod: PodWithCommands, clusterUid: string): boolean {
  return flagValues(pod, INCARNATION_FLAG).some((incarnation) => isIncarnationOf(clusterUid, incarnation));
}

function flagValues(pod: PodWithCommands, flag: string): readonly string[] {
  return containerCommands(pod)
    .filter((argument) => argument.startsWith(flag))
    .map((argument) => argument.slice(flag.length));
}

const POD_ENV: readonly EnvVar[] = [
  { name: "POD_NAME", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
  { name: "POD_UID", valueFrom: { fieldRef: { fieldPath: "metadata.uid" } } },
  { name: "POD_NAMESPACE", valueFrom: { fieldRef: { fieldPath: "metadata.namespace" } } },
];

/**
 * Returns a member's probes. The readiness probe removes a member from the client Service within seconds. The liveness
 * probe restarts the process only after a minute without a response, because a restart fixes neither a slow disk nor a
 * lost quorum, and can cause an election.
 */
function probes(): Pick<Container, "startupProbe" | "livenessProbe" | "readinessProbe"> {
  return {
    startupProbe: probe("/livez", 2, 90),
    livenessProbe: probe("/livez", 10, 6),
    readinessProbe: probe("/readyz", 5, 2),
  };
}

function probe(path: string, periodSeconds: number, failureThreshold: number): Probe {
  return {
    // This port has no TLS, because the kubelet has no client certificate.
    httpGet: { path, port: "health" },
    periodSeconds,
    timeoutSeconds: 5,
    failureThreshold,
  };
}

/** Returns the variable that maps the host in each of the partner's peer URLs to its entry in `spec.partner.hosts`. */
function partnerHostsEnvironment({ partner }: EtcdClusterSpec): readonly EnvVar[] {
  const pairs = partner?.hosts?.map(
    (host, ordinal) => `${podName(partner.name, ordinal)}.${peerHostSuffix(partner)}=${host}`,
  );
  return pairs && pairs.length > 0 ? [{ name: "KVORUM_PEER_HOSTS", value: pairs.join(",") }] : [];
}
