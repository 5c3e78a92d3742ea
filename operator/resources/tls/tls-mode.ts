import { wasBootstrapped } from "../../types/cluster/incarnation.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { TlsMode } from "../../types/cluster-spec/tls-schema.ts";
import { containerCommands, type PodWithCommands } from "../pod/container-commands.ts";
import type { SecretLayout } from "./member-secrets.ts";

/** Where certificates are mounted in a pod. */
export const TLS_FOLDER = "/etc/kvorum/tls";

const MODE_FLAG = "--tls=";
/** The kubelet puts the pod's name in. */
const PER_MEMBER_FOLDER_FLAG = `--tls-folder=${TLS_FOLDER}/$(POD_NAME)`;

/** What a member is told of it; nothing without TLS. */
export function tlsArguments(mode: TlsMode, layout: SecretLayout): readonly string[] {
  if (mode === "Disabled") return [];
  return [
    `${MODE_FLAG}${mode.toLowerCase()}`,
    layout === "PerMember" ? PER_MEMBER_FOLDER_FLAG : `--tls-folder=${TLS_FOLDER}`,
  ];
}

/** Where the member in a pod has its certificate from; undefined without TLS. */
export function podSecretLayout(pod: PodWithCommands | undefined): SecretLayout | undefined {
  if (podTlsMode(pod) === "Disabled") return undefined;
  return containerCommands(pod).includes(PER_MEMBER_FOLDER_FLAG) ? "PerMember" : "Shared";
}

/** How the member in a pod takes clients and peers. */
export function podTlsMode(pod: PodWithCommands | undefined): TlsMode {
  const flags = containerCommands(pod);
  if (flags.includes(`${MODE_FLAG}required`)) return "Required";
  return flags.includes(`${MODE_FLAG}optional`) ? "Optional" : "Disabled";
}

/**
 * How members are to take clients in the end. Without a word in the spec it stays as it is, for an operator that was upgraded
 * or rolled back must not cut anybody off: the StatefulSet's template says how that is, and the status where somebody has
 * deleted the StatefulSet. A cluster that has neither yet is founded with TLS, unless its address was told without.
 * One that adopts volumes takes the mode that is `recorded` on their claims.
 */
export function desiredTlsMode(cluster: EtcdCluster, template: TlsMode | undefined, recorded?: TlsMode): TlsMode {
  const { spec, status } = cluster;
  const configured = spec.tls?.mode ?? template;
  if (configured !== undefined) return configured;
  // Before there was a default a status without a mode meant that there was no TLS.
  const statusMode = status?.tls?.mode ?? "Disabled";
  if (wasBootstrapped(cluster)) return statusMode;
  // Without a record, clients of the cluster that left its volumes may have no TLS. With authentication on they have certificates.
  if (spec.bootstrap?.adopt !== undefined) return recorded ?? (spec.auth?.enabled === true ? "Required" : "Optional");
  const isAddressPublished = status?.endpoints !== undefined;
  return isAddressPublished && statusMode === "Disabled" ? "Disabled" : "Required";
}

/** What decides about the next template. */
export interface TlsModeState {
  /** Undefined: there is none yet. */
  readonly template: TlsMode | undefined;
  readonly pods: readonly TlsMode[];
  /** Whether there are certificates: a pod would wait for them in vain. */
  readonly hasCertificates: boolean;
  /** Whether applications have got theirs: before that nobody could follow. */
  readonly isClientCertificateReady: boolean;
}

/**
 * What the next pods are to do. A client has to find members that take it at any time, and pods restart one by one: so no pod
 * may want TLS while another one has none, and the way from one to the other goes through Optional.
 */
export function nextTlsMode(
  desired: TlsMode,
  { template, pods, hasCertificates, isClientCertificateReady }: TlsModeState,
): TlsMode {
  if (template === "Disabled" && !hasCertificates) return "Disabled";
  const opposite = { Disabled: "Required", Required: "Disabled", Optional: undefined }[desired];
  if (pods.some((mode) => mode === opposite)) return "Optional";
  const isNewlyRequired = desired === "Required" && template !== undefined && template !== "Required";
  return isNewlyRequired && !isClientCertificateReady ? "Optional" : desired;
}

/** How clients reach all of these; on the way from one mode to the next two of them may run side by side. */
export function commonTlsMode(pods: readonly TlsMode[]): TlsMode {
  if (pods.includes("Disabled")) return "Disabled";
  return pods.includes("Required") ? "Required" : "Optional";
}
