import type { TlsMode } from "../../types/cluster-spec/tls-schema.ts";
import { containerCommands, type PodWithCommands } from "../pod/container-commands.ts";
import type { SecretLayout } from "./member-secrets.ts";

/** The mount path of the certificates in a pod. */
export const TLS_FOLDER = "/etc/kvorum/tls";

const MODE_FLAG = "--tls=";
/** The kubelet substitutes the pod's name. */
const PER_MEMBER_FOLDER_FLAG = `--tls-folder=${TLS_FOLDER}/$(POD_NAME)`;

/** Returns a member's TLS flags, or none if TLS is disabled. */
export function tlsArguments(mode: TlsMode, layout: SecretLayout): readonly string[] {
  if (mode === "Disabled") return [];
  return [
    `${MODE_FLAG}${mode.toLowerCase()}`,
    layout === "PerMember" ? PER_MEMBER_FOLDER_FLAG : `--tls-folder=${TLS_FOLDER}`,
  ];
}

/** Returns the layout of the Secrets that a pod mounts, or undefined if the pod has no TLS. */
export function podSecretLayout(pod: PodWithCommands | undefined): SecretLayout | undefined {
  if (podTlsMode(pod) === "Disabled") return undefined;
  return containerCommands(pod).includes(PER_MEMBER_FOLDER_FLAG) ? "PerMember" : "Shared";
}

/** Returns the TLS mode in which a pod's member accepts clients and peers. */
export function podTlsMode(pod: PodWithCommands | undefined): TlsMode {
  const flags = containerCommands(pod);
  if (flags.includes(`${MODE_FLAG}required`)) return "Required";
  return flags.includes(`${MODE_FLAG}optional`) ? "Optional" : "Disabled";
}

/** The state that determines the TLS mode of the next template. */
export interface TlsModeState {
  /** The mode of the current template. Undefined if there is no template yet. */
  readonly template: TlsMode | undefined;
  readonly pods: readonly TlsMode[];
  /** Whether the certificates exist. A pod with TLS cannot start without them. */
  readonly hasCertificates: boolean;
  /** Whether the certificate for applications is available. Until then, no client could switch to TLS. */
  readonly isClientCertificateReady: boolean;
}

/**
 * Returns the TLS mode for the next pods. Pods restart one at a time, and a client must always find members that accept
 * its connections. No pod may therefore require TLS while another has it disabled, so a change between Disabled and
 * Required passes through Optional.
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

/**
 * Returns the mode with which clients can reach all of these pods. During a mode change, pods with two different modes
 * may run at the same time.
 */
export function commonTlsMode(pods: readonly TlsMode[]): TlsMode {
  if (pods.includes("Disabled")) return "Disabled";
  return pods.includes("Required") ? "Required" : "Optional";
}
