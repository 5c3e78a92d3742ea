import { POLICY_FILE_KEY, POLICY_FILE_VARIABLE, policyConfigName } from "../../types/names.ts";
import type { EnvVar, PodWithEnvironment, Volume, VolumeMount } from "../kubernetes-objects.ts";

const VOLUME_NAME = "policy";
const FOLDER = "/etc/kvorum/policy";

/** The mount of the policy's ConfigMap. It has no `subPath`, because the kubelet never updates such a mount. */
export const POLICY_MOUNT: VolumeMount = { name: VOLUME_NAME, mountPath: FOLDER, readOnly: true };

/** Makes `kvorum member` pass the mounted file as `--policy-file`. */
export const POLICY_ENVIRONMENT: EnvVar = { name: POLICY_FILE_VARIABLE, value: `${FOLDER}/${POLICY_FILE_KEY}` };

/** Returns the volume of the policy. It is not optional, so a running pod keeps its file if the ConfigMap is deleted. */
export function policyVolume(cluster: string): Volume {
  return { name: VOLUME_NAME, configMap: { name: policyConfigName(cluster), defaultMode: 0o440 } };
}

/** Checks whether a member's pod, or its template, mounts the policy. */
export function mountsPolicy(pod: PodWithEnvironment | undefined): boolean {
  return pod?.spec?.containers[0]?.env?.some(({ name }) => name === POLICY_FILE_VARIABLE) === true;
}
