import { wasFounded } from "../types/cluster-life.ts";
import type { EtcdCluster } from "../types/etcd-cluster.ts";
import type { TlsMode } from "../types/tls-schema.ts";
import { commandWords, type Commanded } from "./command-words.ts";
import type { SecretLayout } from "./member-secrets.ts";

/** Where certificates are mounted in a pod. */
export const TLS_FOLDER = "/etc/kvorum/tls";

const FLAG = "--tls=";
/** The kubelet puts the pod's name in. */
const OWN_FOLDER_FLAG = `--tls-folder=${TLS_FOLDER}/$(POD_NAME)`;

/** What a member is told of it; nothing without TLS. */
export function tlsArguments(mode: TlsMode, layout: SecretLayout): readonly string[] {
  if (mode === "Disabled") return [];
  return [`${FLAG}${mode.toLowerCase()}`, layout === "PerMember" ? OWN_FOLDER_FLAG : `--tls-folder=${TLS_FOLDER}`];
}

/** Where the member in a pod has its certificate from; undefined without TLS. */
export function secretLayoutOf(pod: Commanded | undefined): SecretLayout | undefined {
  if (tlsModeOf(pod) === "Disabled") return undefined;
  return commandWords(pod).includes(OWN_FOLDER_FLAG) ? "PerMember" : "Shared";
}

/** How the member in a pod takes clients and peers. */
export function tlsModeOf(pod: Commanded | undefined): TlsMode {
  const flags = commandWords(pod);
  if (flags.includes(`${FLAG}required`)) return "Required";
  return flags.includes(`${FLAG}optional`) ? "Optional" : "Disabled";
}

/**
 * How members are to take clients in the end. Without a word in the spec it stays as it is, for an operator that was upgraded
 * or rolled back must not cut anybody off: the StatefulSet's template says how that is, and the status where somebody has
 * deleted the StatefulSet. A cluster that has neither yet is founded with TLS, unless its address was told without.
 * One that adopts volumes takes the mode that is `recorded` on their claims.
 */
export function wantedTlsMode(cluster: EtcdCluster, template: TlsMode | undefined, recorded?: TlsMode): TlsMode {
  const { spec, status } = cluster;
  const told = spec.tls?.mode ?? template;
  if (told !== undefined) return told;
  // Before there was a default a status without a mode meant that there was no TLS.
  const before = status?.tls?.mode ?? "Disabled";
  if (wasFounded(cluster)) return before;
  // Without a record, clients of the cluster that left its volumes may have no TLS. With authentication on they have certificates.
  if (spec.bootstrap?.adopt !== undefined) return recorded ?? (spec.auth?.enabled === true ? "Required" : "Optional");
  const isAddressTold = status?.endpoints !== undefined;
  return isAddressTold && before === "Disabled" ? "Disabled" : "Required";
}

/** What decides about the next template. */
export interface TlsModeState {
  /** Undefined: there is none yet. */
  readonly template: TlsMode | undefined;
  readonly pods: readonly TlsMode[];
  /** Whether there are certificates: a pod would wait for them in vain. */
  readonly hasCertificates: boolean;
  /** Whether applications have got theirs: before that nobody could follow. */
  readonly isAnnounced: boolean;
}

/**
 * What the next pods are to do. A client has to find members that take it at any time, and pods restart one by one: so no pod
 * may want TLS while another one has none, and the way from one to the other goes through Optional.
 */
export function nextTlsMode(wanted: TlsMode, { template, pods, hasCertificates, isAnnounced }: TlsModeState): TlsMode {
  if (template === "Disabled" && !hasCertificates) return "Disabled";
  const opposite = { Disabled: "Required", Required: "Disabled", Optional: undefined }[wanted];
  if (pods.some((mode) => mode === opposite)) return "Optional";
  const isNews = wanted === "Required" && template !== undefined && template !== "Required";
  return isNews && !isAnnounced ? "Optional" : wanted;
}

/** How clients reach all of these; on the way from one mode to the next two of them may run side by side. */
export function commonTlsMode(pods: readonly TlsMode[]): TlsMode {
  if (pods.includes("Disabled")) return "Disabled";
  return pods.includes("Required") ? "Required" : "Optional";
}
